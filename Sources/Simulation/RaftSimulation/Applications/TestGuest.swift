internal import Raft
internal import RaftApplication

/// The nodes of a ``TestCluster``, and the world around them. The test is their only client, and their judge.
final class TestGuest<Machine: StateMachine>: SimulationGuest, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    typealias Work = @Sendable (RaftNode<Machine>) async throws -> Void

    private let makeMember: (NodeParts, TestGuest) throws -> SimulatedMember<Machine>
    var scheduler: Scheduler?
    private(set) var members: [NodeID: SimulatedMember<Machine>] = [:]
    private(set) var effects: [(Any, EffectID)] = []
    var onEffect: (Any, EffectID) throws -> Void = { _, _ in }
    /// Nil if there is only one release.
    var upgrade: TestUpgrade?
    /// How far the wall clocks were moved.
    var skipped = Duration.zero
    /// What every node runs once it has started.
    private var work: [Work] = []
    /// One for each running node that has work. An array, so that their order is the same in every run.
    private var executors: [TestExecutor] = []
    /// The first error of any work.
    private(set) var taskFailure: (any Error)?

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
        for body in work { start(body, on: parts.configuration.id) }
        return member.node
    }

    func ended(_ node: NodeID, losingPower: Bool) {
        // The tasks end first, so that the errors of their calls count as part of the crash.
        executors.first { $0.node == node }?.end()
        executors.removeAll { $0.node == node }
        members.removeValue(forKey: node)?.failOpenCalls()
    }

    /// Each node is released when it has ``ended(_:losingPower:)``.
    func end() { work = [] }

    // A test keeps no record of the nodes' data.
    func lostDisk(of node: NodeID) {}
    func appended(_ entry: Entry) {}

    // MARK: Tasks

    func runOnEveryNode(_ body: @escaping Work) {
        work.append(body)
        for id in members.keys.sorted() { start(body, on: id) }
    }

    /// Call it before each event.
    func postTasks() { for executor in executors { executor.postReadyJobs() } }

    private func start(_ body: @escaping Work, on id: NodeID) {
        guard let member = members[id], let node = member.programNode else { return }
        if !executors.contains(where: { $0.node == id }) { executors.append(TestExecutor(of: id, on: member.loop)) }
        executors.first { $0.node == id }?.start { [weak self] in
            do { try await body(node) } catch {
                guard !Task.isCancelled, let self else { return }
                taskFailure = taskFailure ?? error
            }
        }
    }
}
