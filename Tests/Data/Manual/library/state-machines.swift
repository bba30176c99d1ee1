import Raft

// block: struct Add

struct Counter: InMemoryStateMachine {
    struct BadSnapshot: Error {}
    var total = 0
    mutating func apply(_ command: Add, at id: LogID) -> Int { total }

    // block: static let makesSnapshots
}

struct Jobs: InMemoryStateMachine {
    mutating func apply(_ command: Add, at id: LogID) -> Int { owners.count }

    // block: static let appliesMembersFromVersion
}
