import Foundation
import NIOPosix
import Raft
import RaftClient
import RaftSimulation
import RaftStorage
import RaftTransport
import Testing

@testable import ReleasedElection
@testable import ReleasedSQLite

// Every Swift fragment that the articles of the released version showed. Only the functions around the fragments and the
// variables that they assume were added; an ellipsis became a parameter. The complete programs are in
// Tests/Data/Compatibility/Programs.
//
// Do not adapt this code to the library: when it stops compiling, the library broke its users.

/// GettingStarted, "1. A state machine" to "4. On disk, over the network".
enum GettingStarted {
    struct Votes: StateMachine {
        /// A name, as its bytes.
        struct Vote: ReplicatedCommand {
            var name: String
            init(for name: String) { self.name = name }
            func encode(into bytes: inout [UInt8]) { bytes += name.utf8 }
            init(decoding bytes: ArraySlice<UInt8>) throws { name = String(decoding: bytes, as: UTF8.self) }
        }
        private(set) var counts: [String: Int] = [:]

        /// What the caller gets back: how many votes there are now.
        mutating func apply(_ vote: Vote, at id: LogID) -> Int {
            counts[vote.name, default: 0] += 1
            return counts[vote.name, default: 0]
        }
    }

    static func runsOneNode() async throws {
        let network = LocalNetwork()
        let loops = NodeLoops.threads()
        let members = try ClusterConfiguration(voters: [.init(id: 1, address: "local:1")])
        let node = try RaftNode(
            configuration: Configuration(id: 1), machine: Votes(), store: MemoryLogStore(),
            transport: network.transport(for: 1, on: loops.loop), loops: loops, bootstrap: members)

        try await withRaftNode(node) { node in
            try await node.untilLeader(within: .seconds(10))
            let votes = try await node.propose(.init(for: "ann"))  // committed, applied, its output
            let all = try await node.read { $0.counts }  // linearizable: sees every write before it
            print(votes, all)
            #expect(votes == 1 && all == ["ann": 1])
        }
    }

    static func proposes(_ command: Votes.Vote, to node: RaftNode<Votes>) async -> Int? {
        do {
            return try await node.propose(command)
        } catch  where error.code == .notLeader {
            // Nothing happened. Ask node error.leader?.id, at error.leader?.address, if that is known; else wait a little.
            _ = (error.leader?.id, error.leader?.address)
        } catch  where error.outcome == .nothingHappened {
            // Certainly not applied: try again when the reason is gone, or give up.
        } catch {
            // Unknown: it may be applied, now or later. Look before repeating it, or propose it in a session.
        }
        return nil
    }

    static func runsOnDisk(
        in folder: String, files: (certificate: String, key: String, ca: String), listen: String, isFirstStart: Bool,
        members: ClusterConfiguration, _ body: @escaping @Sendable (RaftNode<Votes>) async throws -> Void
    ) async throws {
        let group = MultiThreadedEventLoopGroup.singleton
        var random = SystemRandomNumberGenerator()
        let directory = try DataDirectory.open(  // RaftStorage; locked, and this node's only
            folder, cluster: "votes", node: 1, mode: isFirstStart ? .create : .existing, using: &random)
        let tls = try TLSContext(certificate: files.certificate, key: files.key, ca: files.ca)
        let server = try RPCServer(listen: listen, tls: tls, group: group)
        let loop = NIOLoop(group.next())  // one object, for node and transport
        let node = try RaftNode(
            configuration: Configuration(id: 1, cluster: "votes"), machine: Votes(),
            store: SegmentedLog(directory: directory), transport: TLSTransport(server: server, tls: tls, loop: loop),
            loops: .with(loop), bootstrap: isFirstStart ? members : nil,
            snapshots: SnapshotDirectory(directory: directory), peers: directory.peers())
        // "Close in this order: the node, the server, the directory".
        let result: Result<Void, any Error>
        do { result = .success(try await withRaftNode(node, body)) } catch { result = .failure(error) }
        await server.stop()
        directory.close()
        try result.get()
    }
}

/// StateMachines, "In memory", "Snapshots" and "Check it".
enum StateMachines {
    struct Counter: StateMachine {
        struct Add: ReplicatedCommand {
            var amount: UInt8
            func encode(into bytes: inout [UInt8]) { bytes.append(amount) }
            init(amount: UInt8) { self.amount = amount }
            init(decoding bytes: ArraySlice<UInt8>) throws {
                guard bytes.count == 1, let amount = bytes.first else { throw NotACommand() }
                self.amount = amount
            }
        }
        struct NotACommand: Error {}

        private(set) var total = 0
        mutating func apply(_ command: Add, at id: LogID) -> Int {
            total += Int(command.amount)
            return total
        }

        static let makesSnapshots = true

        func snapshot() -> StateSnapshot {
            StateSnapshot { [total] write in try write(ArraySlice("\(total)".utf8)) }
        }

        mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
            guard let total = Int(String(decoding: try contents.all(), as: UTF8.self)) else { throw NotACommand() }
            self.total = total
        }
    }

    @Test("Our machine keeps what a node relies on", arguments: StateMachineConformance<Counter>.checks)
    static func conforms(check: StateMachineCheck) {
        let conformance = StateMachineConformance<Counter>(
            command: { random in .init(amount: .random(in: 0...9, using: &random)) },  // of every kind you have
            state: { $0.total },  // all that reads can see
            machine: { Counter() })
        #expect(conformance.violation(of: check) == nil)
    }
}

/// OwnLogStore.
enum OwnLogStore {
    /// Stands for the reader's own.
    final class OurStore: LogStore {
        private let directory: DataDirectory
        private let log: SegmentedLog

        init(_ path: String) throws {
            var random = SystemRandomNumberGenerator()
            directory = try DataDirectory.open(path, cluster: "own", node: 1, mode: .create, using: &random)
            log = try SegmentedLog(directory: directory)
        }
        func open() throws -> RecoveredLog { try log.open() }
        func write(_ operations: [LogOperation]) throws { try log.write(operations) }
        var shortage: RaftError? { log.shortage }
        func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
            try log.read(from: first, through: last, maximumBytes: maximumBytes)
        }
        func close() {
            log.close()
            directory.close()
        }
    }

    static func conforms(check: LogStoreConformance.Check, in folder: String) {
        @Sendable func makeTemporaryDirectory() -> String { "\(folder)/\(UUID())" }
        let conformance = LogStoreConformance {
            let directory = makeTemporaryDirectory()  // a new, empty place for each call
            return .init { try OurStore(directory) }  // the store on what is there by now
        }
        #expect(conformance.violation(of: check) == nil)
    }
}

/// Sessions.
enum Sessions {
    static func proposes(to leader: RaftNode<StateMachines.Counter>) async throws -> Int {
        let session = try await leader.sessions.register()
        var numbers = SessionNumbers(session)

        let request = numbers.next()  // once for each command
        let total = try await leader.propose(.init(amount: 5), in: request)
        // The outcome is unknown? Propose the same command with the same request again, at whoever leads now.
        numbers.answered(request.sequence)  // its reply is here: the cluster may forget it
        return total
    }
}

/// SQLiteExample.
enum SQLiteExample {
    static func runs(_ node: RaftNode<Database>, now: String) async throws -> [[Value]] {
        _ =
            try await node.propose(.init("INSERT INTO visits VALUES (?1, ?2)", .text("ann"), .text(now)))
        // linearizable; any function may be used
        return try await node.read { try $0.query("SELECT name, count FROM visits") }
    }
}

/// ElectionExample.
enum ElectionExample {
    protocol Store: Sendable { func write(_ report: String, token: UInt64) async throws }

    static func runs(at client: KeyValueClient, _ store: some Store, _ report: String) async throws {
        let leadership = try await Election("nightly-report", at: client, patience: .seconds(10)).campaign("ann")
        try await leadership.hold { leadership in  // keeps it alive; cancelled when it is lost
            try await store.write(report, token: leadership.token)  // the store refuses lower tokens
        }  // resigns: the next one leads at once
    }
}
