import Logging
import TestSupport
import Testing

@testable import Raft

private struct Copies: ReplacedStateStore {
    let store = MemorySnapshotStore()
    let replacedStatePath = "memory"

    func beginReplacedState() throws -> any SnapshotWriter { try store.begin(.own) }
}

private final class WrappingStore: SnapshotStore {
    let replacedStateStore: (any ReplacedStateStore)?
    private let store = MemorySnapshotStore()

    init(_ copies: Copies?) { replacedStateStore = copies }

    func open() throws -> RecoveredSnapshots { try store.open() }
    func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter { try store.begin(origin) }
    func reader(of id: SnapshotID) throws -> any SnapshotReader { try store.reader(of: id) }
    func setAside(_ id: SnapshotID) throws { try store.setAside(id) }
    func prune(endingBefore index: LogIndex) throws { try store.prune(endingBefore: index) }
    func close() { store.close() }
}

@Suite("The state that a repair replaces")
struct ReplacedStateTests {
    enum Fault: CaseIterable { case nothing, store, view, write }

    @Test("It is kept through a wrapping store, or the log says that it is not", arguments: Fault.allCases)
    func setAside(fault: Fault) throws {
        let loop = ManualLoop()
        let copies = Copies()
        let lines = Locked<[String]>([])
        let builder = SnapshotBuilder(store: WrappingStore(fault == .store ? nil : copies), builds: loop, reads: loop)
        let replacement = manifest(5, 2, number: 1)
        builder.setAside(replacement.id, logger: Logger(label: "test") { _ in WarningLog(lines: lines) }) {
            if fault == .view { throw RaftError(.stateMachine, "no view") }
            let view = StateSnapshot { _ in if fault == .write { throw RaftError(.outOfSpace, "no room") } }
            return SnapshotBuilder.Source(
                view: view, front: SnapshotFront(sessions: SessionTable()), last: replacement.last,
                configuration: replacement.configuration,
                configurationID: replacement.configurationID, clusterGenerationID: nil)
        }
        loop.run()
        let isKept = fault == .nothing
        #expect(try copies.store.open().manifests.count == (isKept ? 1 : 0))
        #expect(lines.withLock { $0 }.map { $0.contains("without a copy") } == [!isKept])
    }
}
