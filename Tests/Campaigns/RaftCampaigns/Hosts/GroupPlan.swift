internal import Raft
internal import RaftGroups

/// The operator of one simulated group. It makes one change after another, and repeats each at any host until it is complete.
final class GroupPlan: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private enum Change {
        case create
        /// A program creates its groups at every start.
        case createAgain
        case move(from: NodeID, to: NodeID)
        case delete
        case recover(on: NodeID)
    }

    let name: String
    private(set) var voters: Set<NodeID> = []
    private(set) var isDeleted = false
    private let founders: [NodeID]
    private unowned let world: HostSimulation
    private var change: Change?
    private var attemptCount = 0
    /// Why the last attempt has failed.
    private var obstacle = ""

    init(_ name: String, in world: HostSimulation) {
        (self.name, self.world) = (name, world)
        founders = world.hosts.map(\.id).shuffled(using: &world.random).prefix(3).sorted()
    }

    /// The change that is not complete, if there is one.
    var pending: String? { change.map { "group \(name): \($0) is not complete: \(obstacle)" } }

    func next() {
        guard world.isStormy, change == nil else { return }
        if voters.isEmpty { return begin(.create) }
        let (source, target) = (
            world.pick(voters.sorted()), world.pick(world.hosts.map(\.id).filter { !voters.contains($0) })
        )
        switch world.random.next() % 8 {
        case 0, 1: createAgain()
        case _ where isDeleted: createAgain()
        case 2 where name != "g1": begin(.delete)
        case 3, 4, 5: begin(.move(from: source, to: target))
        default: world.scheduler.schedule(after: world.time(upTo: 20_000)) { self.next() }
        }
    }

    func createAgain() { begin(.createAgain) }

    /// Gives a host that has lost its disk its replica again.
    func repair(_ host: NodeID) { if voters.contains(host), !isDeleted { add(host) } }

    func add(_ host: NodeID) { begin(.move(from: host, to: host)) }

    func recover(on host: NodeID) {
        begin(.recover(on: host))
    }

    private func begin(_ change: Change) {
        self.change = change
        world.say("group \(name): \(change)")
        attempt()
    }

    private func attempt() {
        guard let change else { return }
        attemptCount += 1
        let number = attemptCount
        let timeout = Duration.seconds(world.pick([1, 4]))
        // The host may crash, and never answer.
        let again = { [self] in if attemptCount == number { attempt() } }
        let asked = if case .recover(let host) = change { world.host(host) } else { world.pick(world.hosts) }
        guard asked.isAwake, let host = asked.host else { return world.scheduler.schedule(after: 100_000_000, again) }
        // A paused host would continue its attempt during a later change, which no operator can prevent.
        let call = HostCall { [unowned self] in if attemptCount == number { ended(change, $0.failure) } }
        world.scheduler.schedule(after: (timeout + .milliseconds(500)).nanoseconds) {
            call.end(.failure(RaftError(.stopped, "no answer")))
            again()
        }
        switch change {
        case .create, .createAgain: host.create(name, on: founders, within: timeout, call)
        case .move(let source, let target): host.move(name, from: source, to: target, within: timeout, call)
        case .delete: host.delete(name, force: false, within: timeout, call)
        case .recover: host.recover(name, within: timeout, call)
        }
    }

    private func ended(_ change: Change, _ error: RaftError?) {
        switch (change, error) {
        case (.createAgain, let error?) where isDeleted && error.code == .alreadyInitialized: break
        case (_, let error?):
            obstacle = error.message
            guard [.deadlineExceeded, .stopped, .stateMachine, .storage, .outOfSpace].contains(error.code) else {
                return world.fail("H6", "group \(name): \(change) was refused: \(error)")
            }
            return
        case (.createAgain, nil):
            if isDeleted, !world.isStormy { world.fail("H6", "group \(name) was deleted, and is created again") }
        case (.create, nil): voters = Set(founders)
        case (.move(let source, let target), nil): voters = voters.subtracting([source]).union([target])
        case (.delete, nil): isDeleted = true
        case (.recover(let host), nil): voters = [host]
        }
        world.say("group \(name): \(change) is complete")
        self.change = nil
        attemptCount += 1
        world.scheduler.schedule(after: world.time(upTo: 6000)) { self.next() }
    }
}
