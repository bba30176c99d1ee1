import Foundation
import RaftRuntime
import TestSupport
import Testing

@Suite("A real trap in a state machine", .live, .timeLimit(.minutes(20)))
struct TrapTests {
    private struct Divider: StateMachine, Codable {
        var total = 0
        mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
            total += 100 / command.amount
            return total
        }
    }

    @Test("The next start names the entry, passes over it, refuses its command, and keeps everything else")
    func passedOver() async throws {
        let lab = try RuntimeLab()
        // The process that traps runs this test again, and must use the same directory.
        let owner = ProcessInfo.processInfo.environment["RAFT_TRAP_MARK"] == nil ? getpid() : getppid()
        let directory = FileManager.default.temporaryDirectory.appending(path: "raft-trap-\(owner)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let (files, logger) = (lab.files(1), lab.logger)
        @Sendable func run(_ body: @escaping @Sendable (RaftNode<Divider>) async throws -> Void) async throws {
            try await withRaftNode(
                id: 1, directory: directory, machine: Divider(), listen: "127.0.0.1:0", tls: files,
                members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: logger, body)
        }
        let hasTrapped = try await endsInTrap {
            let ended = DispatchSemaphore(value: 0)
            Task {
                try? await run { for amount in [1, 0] { try await RuntimeLab.propose(.init(amount: amount), $0) } }
                ended.signal()
            }
            ended.wait()
        }
        try #require(hasTrapped)
        for total in [150, 200] {
            try await run { node in
                _ = try await node.until(within: .seconds(600)) {
                    $0.lastApplied == $0.last.index && $0.role == .leader
                }
                #expect(try await node.propose(.init(amount: 2)) == total)
                let error = await #expect(throws: RaftError.self) { try await node.propose(.init(amount: 0)) }
                #expect(error?.message.contains("has trapped") == true)
            }
        }
        #expect(lab.warnings.withLock { $0.contains { $0.contains("is passed over, because") } })
    }
}
