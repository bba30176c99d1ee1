import Raft
import RaftGroups
import TestSupport
import Testing

@testable import RaftSimulation

@Suite("Creating, recovering and deleting groups", .heavy)
struct GroupLifeTests {
    @Test("A replica is kept if another group was founded with its name")
    func namesake() throws {
        let lab = try HostLab()
        try lab.create("a", on: 1, 2)
        try lab.kill(1, 3, 4, 5)
        lab.world.host(2).loseDisk()
        try lab.start(2)
        try lab.create("a", on: 2)
        try lab.start(1)
        try lab.pass(seconds: 60)
        #expect(lab.places(of: "a") == [1, 2])
    }
}
