internal import Raft
internal import RaftApplication

/// The nodes of a ``TestCluster``, and the world around them. The test is their only client, and their judge.
final class TestGuest<Machine: StateMachine>: SimulationGuest, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private let makeMember: (NodeParts, TestGuest) throws -> SimulatedMember<Machine>
    var scheduler: Scheduler?
    private(set) var members: [NodeID: SimulatedMember<Machine>] = [:]
    private(set) var effects: [(Any, EffectID)] = []
    var onEffect: (Any, EffectID) throws -> Void = { _, _ in }
    /// Nil if there is only one release.
    var upgrade: TestUpgrade?
    /// How far the wall clocks were moved.
    var skipped = Duration.zero

    init(_ makeMember: @escaping (NodeParts, TestGuest) throws -> SimulatedMember<Machine>) {
        self.makeMember = makeMember
    }

    var now: LeaderTime { SimulatedMember<Machine>.epoch + (scheduler?.now ?? .zero) + skipped }

    func perform(_ effect: Any, _ id: EffectID) -> (any Error)? {
        do { try onEffect(effect, id) } catch { return error }
        effects.append((effect, id))
        return nil
    }

    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        let member = try makeMember(parts, self)
        members[parts.configuration.id] = member
        return member.node
    }

    func ended(_ node: NodeID, losingPower: Bool) { members[node] = nil }
    func end() { members = [:] }

    // A test keeps no record of the nodes' data.
    func lostDisk(of node: NodeID) {}
    func appended(_ entry: Entry) {}
}
