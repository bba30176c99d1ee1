/// Compares a program on a new directory with the programs that have written the cluster's data.
///
/// Such a directory has no outline of an earlier program. So each leader logs the shapes of its stored types, unless they
/// are the last ones in the log, and snapshots and backups carry these.
package final class ShapeCheck: Sendable {
    /// What a leader with this program logs.
    let own: [UInt8]
    fileprivate let isNewDirectory: Bool
    private let outline: ReleaseOutline
    private let onMisfit: @Sendable (RaftError) -> Void

    /// - Parameter isNewDirectory: false if the start has compared the program with one that has used this data.
    package init(_ outline: ReleaseOutline, isNewDirectory: Bool, onMisfit: @escaping @Sendable (RaftError) -> Void) {
        own = outline.encodedShapes
        self.outline = outline
        self.isNewDirectory = isNewDirectory
        self.onMisfit = onMisfit
    }

    fileprivate func misfit(with shapes: [UInt8], _ settings: Configuration) -> RaftError? {
        do {
            _ = try outline.objections(to: shapes)?.judge(
                "this program does not fit the one that has written the cluster's data",
                remedy: ReleaseOutline.remedyForChange, settings)
            return nil
        } catch {
            onMisfit(error)
            return error
        }
    }
}

/// The last shapes that a replica has found in its snapshot or its log.
struct RecordedShapes {
    private(set) var encoded: [UInt8] = []
    private(set) var misfit: RaftError?
    /// Whether this program has shapes, and they are not the recorded ones.
    private(set) var lacksOwn: Bool
    private let check: ShapeCheck?
    /// False once this program's own were found. Later ones are of a rollout, whose program has compared itself with this one.
    private var isComparing: Bool

    init(_ check: ShapeCheck?) {
        self.check = check
        lacksOwn = check != nil
        isComparing = check?.isNewDirectory == true
    }

    mutating func note(_ shapes: ArraySlice<UInt8>, _ settings: Configuration) {
        if let check, shapes == check.own[...] {
            // The thousands of replicas of a host share these bytes.
            encoded = check.own
            lacksOwn = false
            isComparing = false
        } else {
            encoded = Array(shapes)
            lacksOwn = check != nil
            if isComparing, misfit == nil, !shapes.isEmpty { misfit = check?.misfit(with: encoded, settings) }
        }
    }
}
