package import Raft

/// A snapshot store that reports to the checker what has become durable.
package final class ObservedSnapshotStore: SnapshotStore, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private let inner: any SnapshotStore
    private let node: NodeID
    private let report: (@escaping (SafetyChecker) -> Void) -> Void
    /// Whether the node is crashing in the middle of an operation. Its result is then not reported.
    var isFailing = false
    /// Whether a received snapshot has become durable.
    private(set) var hasReceived = false

    /// - Parameter report: Runs a function with the node's checker, now or once that is known.
    package init(
        _ inner: any SnapshotStore, node: NodeID, report: @escaping (@escaping (SafetyChecker) -> Void) -> Void
    ) {
        self.inner = inner
        self.node = node
        self.report = report
    }

    convenience init(_ inner: any SnapshotStore, node: NodeID, checker: SafetyChecker) {
        self.init(inner, node: node) { $0(checker) }
    }

    func takeReceived() -> Bool {
        defer { hasReceived = false }
        return hasReceived
    }

    package func open() throws -> RecoveredSnapshots {
        let found = try inner.open()
        report { [node] in $0.recoveredSnapshots(found, on: node) }
        return found
    }

    package func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter {
        ObservedSnapshotWriter(try inner.begin(origin)) { [self] manifest in
            guard !isFailing else { return }
            if origin == .own { report { [node] in $0.snapshotBuilt(manifest, on: node) } } else { hasReceived = true }
            report { [node] in $0.snapshotDurable(manifest, on: node) }
        }
    }

    package func reader(of id: SnapshotID) throws -> any SnapshotReader { try inner.reader(of: id) }
    package func setAside(_ id: SnapshotID) throws {
        try inner.setAside(id)
        report { [node] in $0.snapshotSetAside(id, on: node) }
    }
    package func prune(endingBefore index: LogIndex) throws { try inner.prune(endingBefore: index) }
    package var replacedStateStore: (any ReplacedStateStore)? { inner.replacedStateStore }
    package func close() { inner.close() }
}

private final class ObservedSnapshotWriter: SnapshotWriter, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private let inner: any SnapshotWriter
    private let onCommit: (SnapshotManifest) -> Void

    init(_ inner: any SnapshotWriter, onCommit: @escaping (SnapshotManifest) -> Void) {
        self.inner = inner
        self.onCommit = onCommit
    }

    var byteCount: UInt64 { inner.byteCount }
    var checksum: UInt32 { inner.checksum }
    func write(_ bytes: ArraySlice<UInt8>) throws { try inner.write(bytes) }
    func commit(_ manifest: SnapshotManifest) throws {
        try inner.commit(manifest)
        onCommit(manifest)
    }
    func abandon() { inner.abandon() }
}
