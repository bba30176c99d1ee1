internal import Raft
internal import RaftApplication

/// The state of the program in a ``SealSimulation``. It hands out jobs, and remembers each of its replies.
struct JobBoard: Codable, Equatable, Sendable {
    enum Command: ReplicatedCommand, Codable {
        /// The only command with a mistake.
        case claim
        /// Returns the open jobs as `Array(dictionary.keys)` would. That is correct.
        case list
        /// Returns the value of an earlier reply.
        case recall(entry: Int)
    }

    struct Reply: ReplicatedOutput, Codable {
        let entry: Int
        let value: Int
        var jobs: [Int] = []
    }

    /// So few that two members often choose the same by chance.
    private var open = [-1, -2, -3]
    /// By entry.
    private(set) var values: [Int: Int] = [:]
    /// No reply shows it.
    private var note = 0

    mutating func apply(_ command: Command, at index: LogIndex, in process: JobProcess?) -> Reply {
        let entry = Int(index.rawValue)
        guard let process else { return Reply(entry: entry, value: 0) }
        let reply: Reply
        switch command {
        case .claim:
            let job = open.remove(at: process.position(among: open))
            open.append(entry)
            note = process.note()
            reply = Reply(entry: entry, value: job * JobProcess.stampCount + process.stamp())
        case .list: reply = Reply(entry: entry, value: open.count, jobs: process.inSetOrder(open))
        case .recall(let earlier): reply = Reply(entry: entry, value: values[earlier] ?? 0)
        }
        values[entry] = reply.value
        process.lineage.values[entry] = reply.value
        return reply
    }
}

/// A state machine around a ``JobBoard``.
protocol JobProgram: StateMachine, Codable where Command == JobBoard.Command, Output == JobBoard.Reply {
    var board: JobBoard { get }
}

struct JobMachine: JobProgram {
    private enum CodingKeys: CodingKey { case board }

    static var execution: StateMachineExecution { .inline }
    var board = JobBoard()
    var process: JobProcess?

    func localProperties() -> LocalProperties<Self> {
        LocalProperties { [process] in
            $0.process = process
            process?.restored($0.board)
        }
    }

    mutating func apply(_ command: JobBoard.Command, at id: LogID) -> JobBoard.Reply {
        board.apply(command, at: id.index, in: process)
    }
}

/// Also tells some people of each claim, in the order of a `Set`. That is correct.
struct JobApplication: ReplicatedApplication, JobProgram {
    typealias Command = JobBoard.Command
    typealias Output = JobBoard.Reply

    struct Effect: Codable, Hashable {
        let entry: Int
        let person: Int
        let value: Int
    }

    private enum CodingKeys: CodingKey { case board }

    static let people = [1, 2]
    var board = JobBoard()
    var process: JobProcess?

    func localProperties() -> LocalProperties<Self> {
        LocalProperties { [process] in
            $0.process = process
            process?.restored($0.board)
        }
    }

    mutating func apply(_ command: JobBoard.Command, in context: inout Context) -> JobBoard.Reply {
        let reply = board.apply(command, at: context.entry.index, in: process)
        guard case .claim = command, let process else { return reply }
        process.onClaim(reply.entry)
        for person in process.inSetOrder(Self.people) {
            context.request(Effect(entry: reply.entry, person: person, value: reply.value))
        }
        return reply
    }
}
