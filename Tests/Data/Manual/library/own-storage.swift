// with: Examples/StateMachines/SQLite/Connection.swift
// with: Examples/StateMachines/SQLite/Database.swift
// with: Examples/StateMachines/SQLite/SQLGuard.swift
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

func visit(node: RaftNode<Database>, now: String) async throws {
    // block: _ = try await node.propose
}
