import Raft
import RaftSimulation
import Testing

func makeTemporaryDirectory() -> String { "" }

final class OurStore: LogStore {
    var shortage: RaftError? { nil }
    init(_ directory: String) throws {}
    func open() throws -> RecoveredLog { fatalError() }
    func write(_ operations: [LogOperation]) throws {}
    func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch { fatalError() }
    func close() {}
}

// block: @Test
