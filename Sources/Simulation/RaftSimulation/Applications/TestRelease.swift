public import Raft
public import RaftApplication

/// One version of your program, for a ``TestCluster`` that runs two.
public struct TestRelease<Machine: StateMachine> {
    let version: UInt32
    let machine: () -> sending Machine
    let makeMember: (NodeParts, TestSurroundings) throws -> SimulatedMember<Machine>
    let outline: (_ build: String) -> ReleaseOutline
    /// Returns an effect of another release as one of this release.
    var adopt: (Any) throws -> Any = { $0 }

    /// - Parameters:
    ///   - version: its `Configuration.applicationVersion`.
    ///   - machine: returns the state before the first command.
    public init(version: UInt32, machine: @escaping () -> sending Machine) {
        self.version = version
        self.machine = machine
        makeMember = { parts, _ in try SimulatedMember(parts, machine: machine()) }
        outline = { ReleaseOutline(machine: Machine.self, initial: machine(), version: version, build: $0) }
    }

    /// The same for an application.
    public init(version: UInt32, machine: @escaping () -> sending Machine) where Machine: ReplicatedApplication {
        self.version = version
        self.machine = machine
        makeMember = { try SimulatedMember($0, application: machine(), in: $1) }
        outline = {
            ReleaseOutline(application: Machine.self, initial: machine(), version: version, build: $0)
        }
        adopt = { effect in
            guard let effect = effect as? any Encodable else { return effect }
            return try CodedValue.message(Machine.Effect.self, from: CodedValue.message(effect), isStrict: true)
        }
    }
}

/// What an application of a ``TestCluster`` sees of the world.
struct TestSurroundings {
    var now: @Sendable () -> LeaderTime
    var perform: @Sendable (Any, EffectID) -> (any Error)?

    init(_ guest: TestGuest<some StateMachine>) {
        now = { [unowned guest] in guest.now }
        perform = { [unowned guest] in guest.perform($0, $1) }
    }
}

extension SimulatedMember where Machine: ReplicatedApplication {
    init(_ parts: NodeParts, application: sending Machine, in world: TestSurroundings) throws {
        let node = try parts.makeNode(application: application, wallClock: world.now)
        // A test may read any node at any time, and its last command must be compared on all of them.
        node.raft.commitWaiters.beginWait()
        node.setPerformer(
            EffectPerformer(maximumConcurrent: 16) { [loop = parts.loops.loop] effect, id, _, ended in
                let error = world.perform(effect, id)
                // Meanwhile the leader may fail, and the next one repeats the effect.
                loop.after(.milliseconds(20), Block { ended(error) })
            })
        node.setTransport(
            DelayingTransport(
                receiver: node.batchReceiver, loop: parts.loops.loop, delays: Locked(RandomSource(seed: parts.seed))))
        self.init(node)
    }
}

/// Brings the batches of a node that holds all actors back to it.
private struct DelayingTransport: BatchTransport {
    /// Weak, because the receiver keeps its transport.
    weak var receiver: (any BatchReceiver)?
    let loop: any Loop
    let delays: Locked<RandomSource>

    func send(
        _ batch: EncodedBatch, toGroup group: Int, isForwarded: Bool, _ done: @escaping @Sendable (BatchResult) -> Void
    ) {
        // Half of the batches are slow, so that one route often overtakes several others.
        let delay = delays.withLock { $0.next() % ($0.next() % 2 == 0 ? 5 : 500) }
        loop.after(.milliseconds(delay), Block { receiver?.receive(batch, on: loop, done) })
    }
}
