import RaftSimulation
import Testing

@testable import JobQueueExample

@Test func aJobReturnsWhenItsWorkerIsSilent() throws {
    let cluster = try TestCluster { Jobs() }
    try cluster.propose(.add("wash", delay: .seconds(3600)))
    #expect(try cluster.propose(.take(for: .seconds(30))) == nil)
    try cluster.skipTime(by: .seconds(3600))
    let first = try #require(try cluster.propose(.take(for: .seconds(30))))

    try cluster.crash(cluster.leader())
    try cluster.advance(by: .seconds(31))
    let second = try #require(try cluster.propose(.take(for: .seconds(30))))
    #expect(try cluster.propose(.finish(first)) == nil)
    #expect(try cluster.propose(.finish(second)) == second)
    try cluster.advance(by: .seconds(1))
    #expect(cluster.effects.map(\.effect) == [.finished(second)])
}
