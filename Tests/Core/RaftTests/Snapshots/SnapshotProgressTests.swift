import TestSupport
import Testing

@testable import Raft

@Suite("The progress of a snapshot")
struct SnapshotProgressTests {
    private final class Store: SnapshotStore, ProgressReportingStore {
        let progress = SnapshotProgress()
        private let inner = MemorySnapshotStore()

        func open() throws -> RecoveredSnapshots { try inner.open() }
        func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter { try inner.begin(origin) }
        func reader(of id: SnapshotID) throws -> any SnapshotReader { try inner.reader(of: id) }
        func setAside(_ id: SnapshotID) throws { try inner.setAside(id) }
        func prune(endingBefore index: LogIndex) throws { try inner.prune(endingBefore: index) }
        func close() { inner.close() }
    }

    @Test("It grows while the state is encoded, before any byte is written, and stands still afterwards")
    func encoding() throws {
        let loop = ManualLoop()
        let store = Store()
        let hasGrown = Locked(false)
        let view = StateSnapshot { _ in hasGrown.withLock { $0 = store.progress.measure() < store.progress.measure() } }
        let source = SnapshotBuilder.Source(
            view: view, front: SnapshotFront(sessions: SessionTable()), last: LogID(5, 1),
            configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "n:1")]),
            configurationID: LogID(1, 1), clusterGenerationID: nil)
        let id = manifest(5, 1, number: 1).id
        SnapshotBuilder(store: store, builds: loop, reads: loop).build(id, of: source, MessageQueue(loop: loop))
        loop.run()
        #expect(hasGrown.withLock { $0 })
        #expect(store.progress.measure() == store.progress.measure())
    }
}
