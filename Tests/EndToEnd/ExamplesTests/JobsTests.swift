import RaftSimulation
import Testing

@testable import JobQueueExample

@Test func aJobReturnsWhenItsWorkerIsSilent() throws {
    let cluster = try TestCluster(JobQueue.self)
    let take = Jobs.Take(time: .seconds(30))
    try cluster.send(Jobs.Add(text: "wash", delay: .seconds(3600)), to: "laundry")
    #expect(try cluster.send(take, to: "laundry") == nil)
    try cluster.skipTime(by: .seconds(3600))
    let first = try #require(try cluster.send(take, to: "laundry"))

    try cluster.crash(cluster.leader())
    try cluster.advance(by: .seconds(31))
    let second = try #require(try cluster.send(take, to: "laundry"))
    #expect(try cluster.send(Jobs.Finish(ticket: first), to: "laundry") == .notHeld)
    #expect(try cluster.send(Jobs.Finish(ticket: second), to: "laundry") == .finished)
    try cluster.advance(by: .seconds(1))
    #expect(cluster.effects(of: Jobs.self).map(\.effect) == [.finished(second)])
}
