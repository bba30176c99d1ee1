import TestSupport
import Testing

@testable import Raft

@Suite("Commands that cannot be decoded or applied")
struct ApplierSkippingTests {
    /// Adds up numbers. NaN is encoded as no bytes, like the result of a JSON encoder whose error is ignored. A
    /// negative number makes the state machine throw.
    struct Sum: InMemoryStateMachine {
        struct Add: ReplicatedCommand {
            var amount: Double
            init(_ amount: Double) { self.amount = amount }
            func encode(into bytes: inout [UInt8]) { if !amount.isNaN { bytes.put(amount.bitPattern) } }
            init(decoding bytes: ArraySlice<UInt8>) throws {
                var rest = ByteReader(bytes, of: "number")
                amount = Double(bitPattern: try rest.take(UInt64.self))
                try rest.end()
            }
        }
        static let execution = StateMachineExecution.inline
        var total = 0.0
        mutating func apply(_ command: Add, at id: LogID) throws -> Int {
            if command.amount < 0 { throw RaftError(.stateMachine, "below zero") }
            total += command.amount
            return Int(total)
        }
    }

    /// The only member of a cluster, on a loop that the test runs.
    private final class Lone {
        let loop = ManualLoop()
        let node: RaftNode<Sum>

        init(_ store: MemoryLogStore, leavingOut skipped: Set<LogID> = []) throws {
            var settings = Configuration(id: 1, cluster: "test")
            settings.skippedEntries = skipped
            node = try RaftNode(
                configuration: settings, machine: Sum(), store: store, transport: StageTransport(),
                loops: NodeLoops(loop: loop, disk: loop, apply: loop, reads: loop),
                bootstrap: Desk<FollowerRules>.configuration([1]), snapshots: nil, peers: MemoryPeerMemory(), seed: 5,
                logger: .silent)
            node.start { _ in }
            loop.run()
        }

        func propose(_ amount: Double, in request: SessionRequest? = nil) -> Caller {
            let caller = Caller()
            if let request {
                node.propose(.init(amount), options: ProposalOptions(session: request)) { caller.note($0) }
            } else {
                node.propose(.init(amount)) { caller.note($0) }
            }
            loop.run()
            return caller
        }

        var total: Double? {
            let seen = Locked<Double?>(nil)
            node.read(.local, { $0.total }, completion: { result in seen.withLock { $0 = try? result.get().get() } })
            loop.run()
            return seen.withLock { $0 }
        }
    }

    @Test(
        "A command that cannot be decoded is refused before it enters the log: alone, in a batch or in a session"
    )
    func refused() throws {
        let lone = try Lone(MemoryLogStore())
        #expect(lone.propose(1).error == nil)
        let end = lone.node.status.last
        let session = SessionRequest(session: SessionID(4), sequence: 1, lowestUnanswered: 1)
        for caller in [lone.propose(.nan), lone.propose(.nan, in: session)] {
            #expect(caller.error?.code == .corrupt && caller.error?.outcome == .nothingHappened)
            #expect(caller.error?.message.contains("Add") == true, "\(caller.error?.message ?? "")")
        }
        #expect(throws: RaftError.self) { try lone.node.submit(.init(.nan)) }
        #expect(lone.node.status.last == end)
        #expect(lone.propose(2).error == nil && lone.total == 3)
    }

    /// A log with these commands, written without a check that they can be decoded.
    private func log(_ amounts: [Double]) throws -> MemoryLogStore {
        let store = MemoryLogStore()
        var first = EntryBatch.Builder(first: 1, term: 0)
        first.append(.configuration, Desk<FollowerRules>.configuration([1]).encoded)
        var commands = EntryBatch.Builder(first: 2, term: 1)
        for amount in amounts {
            var bytes: [UInt8] = []
            Sum.Add(amount).encode(into: &bytes)
            commands.append(.command, bytes)
        }
        try store.write([
            .hardState(HardState(currentTerm: 1)), .append(first.finish()!), .append(commands.finish()!),
        ])
        return store
    }

    @Test(
        "The error names the entry that stopped the state machine, and skipping it lets later entries apply",
        arguments: [Double.nan, -1])
    func leftOut(poison: Double) throws {
        let store = try log([1, poison, 4])
        let stopped = try Lone(store)
        #expect(stopped.node.status.role == .stopped)
        let reason = try #require(stopped.node.status.stopReason)
        #expect(reason.code == .stateMachine && reason.message.contains("entry 3@1"), "\(reason)")
        let going = try Lone(store, leavingOut: [LogID(term: 1, index: 3)])
        #expect(going.node.status.role == .leader && going.total == 5)
        #expect(going.propose(2).error == nil && going.total == 7)
    }

    @Test("Only the exact entry is skipped: one with another term is applied, and a configuration is never skipped")
    func onlyThat() throws {
        let skipped: Set<LogID> = [LogID(term: 2, index: 3), LogID(term: 0, index: 1)]
        let lone = try Lone(log([1, 2]), leavingOut: skipped)
        #expect(lone.total == 3 && lone.node.status.configuration?.voters == [1])
    }

    @Test("The caller of a command that is skipped here gets an unknown outcome")
    func told() throws {
        let lone = try Lone(MemoryLogStore(), leavingOut: [LogID(term: 1, index: 4)])
        #expect(lone.node.status.last == LogID(term: 1, index: 2))
        #expect(lone.propose(1).error == nil)
        let caller = lone.propose(2)
        #expect(caller.error?.code == .stateMachine && caller.error?.outcome == .unknown)
        #expect(lone.propose(4).error == nil && lone.total == 5)
    }
}
