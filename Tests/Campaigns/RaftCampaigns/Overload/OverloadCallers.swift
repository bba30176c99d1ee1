internal import Raft

/// The processes of an ``OverloadSimulation``, and what their callers were told.
final class OverloadCallers: CampaignGuest, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.

    struct Step: ReplicatedCommand, Codable { var number: Int }

    struct Steps: InMemoryStateMachine {
        let work: @Sendable (Int, LogID) -> Void
        func apply(_ step: Step, at id: LogID) { work(step.number, id) }
    }

    /// How long each command takes.
    let price: Duration
    private(set) var nodes: [NodeID: RaftNode<Steps>] = [:]
    private(set) var counts = (acknowledged: 0, reads: 0, unknown: 0)
    private var world: SimulationWorld!
    private var callCount = 0
    private var entries: [Int: LogID] = [:]
    private var refused: Set<Int> = []

    init(price: Duration) { self.price = price }

    var leader: NodeID? { world.nodeIDs.first { nodes[$0]?.withStatus(\.role) == .leader } }

    func enter(_ world: SimulationWorld) { self.world = world }

    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        let machine = Steps { [unowned self] number, id in
            world.scheduler.current?.spend(price)
            check(number, at: id)
        }
        let node = try parts.makeNode(machine, parts.configuration)
        nodes[parts.configuration.id] = node
        return node
    }

    func ended(_ node: NodeID, losingPower: Bool) { nodes[node] = nil }
    func end() { nodes = [:] }

    /// Invariant I52: Under an overload, no command is applied twice, and none whose caller was told that nothing has happened.
    private func check(_ number: Int, at id: LogID) {
        if refused.contains(number) { world.fail("I52", "entry \(id) has command \(number), which was refused") }
        if let earlier = entries.updateValue(id, forKey: number), earlier != id {
            world.fail("I52", "the entries \(earlier) and \(id) both apply command \(number)")
        }
    }

    func call(at id: NodeID, proposes: Bool, timeout: Duration, onSuccess: @escaping @Sendable () -> Void = {}) {
        callCount += 1
        let step = Step(number: callCount)
        let done: @Sendable (RaftError?) -> Void = { [self] error in
            guard let error else {
                counts.acknowledged += 1
                return onSuccess()
            }
            guard error.outcome == .nothingHappened else {
                counts.unknown += 1
                return
            }
            refused.insert(step.number)
            if let entry = entries[step.number] { check(step.number, at: entry) }
        }
        if proposes {
            let options = ProposalOptions(timeout: timeout, forwarding: .toLeader())
            nodes[id]?.propose(step, options: options) { done($0.failure) }
        } else {
            nodes[id]?.write(step, timeout: timeout) { done($0.failure) }
        }
    }

    // The simulation makes the calls, and ends a run by itself.
    func appended(_ entry: Entry) {}
    func begin() {}
    func rest() {}
    func lostDisk(of node: NodeID) {}
    func beginAudit(writes: Int, through nodes: [NodeID]) {}
    var auditIsDone: Bool { true }
    func remaining(on nodes: [NodeID]) -> Violation? { nil }
    func judge(isCutShort: Bool) {}
}
