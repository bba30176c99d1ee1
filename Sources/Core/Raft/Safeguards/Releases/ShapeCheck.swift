/// Compares a program with the last one that has led its cluster.
///
/// A new or restored directory has no outline of an earlier program. So each leader logs the shapes of its stored types, unless
/// they are the last ones in the log, and snapshots and backups carry these.
package final class ShapeCheck: Sendable {
    /// What a leader with this program logs.
    let own: [UInt8]
    fileprivate let onRefusal: @Sendable (RaftError) -> Void
    private let outline: ReleaseOutline

    package init(_ outline: ReleaseOutline, onRefusal: @escaping @Sendable (RaftError) -> Void) {
        own = outline.encodedShapes
        self.outline = outline
        self.onRefusal = onRefusal
    }

    fileprivate func misfit(with shapes: [UInt8], _ settings: Configuration) -> RaftError? {
        do {
            _ = try outline.objections(to: shapes)?.judge(
                "this program does not fit the one that has written the cluster's data",
                remedy: ReleaseOutline.remedyForChange, settings)
            return nil
        } catch {
            return error
        }
    }
}

/// The last shapes that a replica has found in its snapshot or its log.
struct RecordedShapes {
    private(set) var encoded: [UInt8] = []
    /// Later shapes may still end it, because these may be of a release that was taken back.
    private(set) var misfit: RaftError?
    private let check: ShapeCheck?
    private var isOwn = false
    /// Whether this program's own were ever found. Later ones are of a rollout, whose program has compared itself with this one.
    private var hasMetOwn = false

    init(_ check: ShapeCheck?) { self.check = check }

    /// Whether this program should log its shapes when it leads.
    var lacksOwn: Bool { check != nil && !isOwn && misfit == nil }

    mutating func note(_ shapes: ArraySlice<UInt8>, _ settings: Configuration) {
        isOwn = check?.own[...] == shapes
        hasMetOwn = hasMetOwn || isOwn
        // The thousands of replicas of a host share their own.
        encoded = isOwn ? check?.own ?? [] : Array(shapes)
        misfit = hasMetOwn || shapes.isEmpty ? nil : check?.misfit(with: encoded, settings)
    }

    /// Returns the misfit, and tells the process. Call it once no later shapes are to be expected.
    func refusal() -> RaftError? {
        if let misfit { check?.onRefusal(misfit) }
        return misfit
    }
}
