import RaftNodes
import RaftSimulation
import Testing

@testable import SchedulerExample

@Suite("The example scheduler")
struct SchedulerTests {
    private typealias Scheduler = SchedulerExample.Scheduler

    private let shop = "raft://test/client/shop"
    private let first = "raft://test/client/worker-1"
    private let second = "raft://test/client/worker-2"

    private func cluster() throws -> TestCluster<Scheduler> {
        let cluster = try TestCluster { Scheduler() }
        cluster.clients = Scheduler.rules
        return cluster
    }

    @Test("The job of a silent worker goes to another one, and only its tenant sees that")
    func silentWorker() throws {
        let cluster = try cluster()
        for _ in 0..<2 { #expect(try cluster.write(.submit(spec: "report"), key: "monday", as: shop)?.id == 1) }
        #expect(throws: RaftError.self) { try cluster.write(.claim, as: shop) }
        #expect(try cluster.write(.claim, as: first)?.attempt == 1)
        #expect(try cluster.write(.claim, as: second) == nil)

        try cluster.advance(by: Scheduler.leaseTime + .seconds(1))
        #expect(try cluster.write(.claim, as: second)?.attempt == 2)
        #expect(try cluster.write(.finish(job: 1, attempt: 1), as: first) == nil)
        #expect(try cluster.write(.finish(job: 1, attempt: 2), as: second)?.state == .done)
        #expect(try cluster.events(as: shop).events.map(\.state) == [.queued, .running, .queued, .running, .done])
        #expect(try cluster.events(as: first).events.isEmpty)
    }

    @Test("A worker keeps its job through an outage that is longer than its lease")
    func outage() throws {
        let cluster = try cluster()
        try cluster.write(.submit(spec: "report"), as: shop)
        try cluster.write(.claim, as: first)
        for node: NodeID in [1, 2] { try cluster.crash(node) }
        try cluster.advance(by: Scheduler.leaseTime * 3)
        for node: NodeID in [1, 2] { try cluster.restart(node) }
        try cluster.advance(by: Scheduler.leaseTime / 2)
        #expect(try cluster.write(.finish(job: 1, attempt: 1), as: first)?.state == .done)
    }
}
