import RaftSimulation
import Testing

@testable import CounterExample

@Test func aCountSurvivesItsLeader() throws {
    let cluster = try TestCluster(Counters.self)
    #expect(try cluster.send(Increment(), to: "tea") == 1)
    try cluster.crash(cluster.leader())
    #expect(try cluster.send(Increment(), to: "tea") == 2)
    #expect(try cluster.send(Increment(), to: "coffee") == 1)
}
