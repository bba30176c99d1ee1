internal import Raft
internal import RaftApplication

/// What a ``TestCluster`` needs of an application's engine, without the type of the application.
protocol SimulatedApplicationEngine: Sendable {
    static var firstVersion: UInt32 { get }

    /// Returns an effect of another release as one of this release.
    static func adopt(_ effect: Any) throws -> Any

    /// The messages between actors that are under way; nil unless the node leads.
    var messageCount: Int? { get }

    /// Lets the world perform the effects, and carry the messages between actors.
    func connect(_ parts: NodeParts, to world: TestSurroundings)
}

extension StateMachine {
    /// Nil unless it is an application.
    static var applicationEngineType: (any SimulatedApplicationEngine.Type)? {
        let type: Any.Type = engineType
        return type as? any SimulatedApplicationEngine.Type
    }
}

extension ApplicationEngine: SimulatedApplicationEngine {
    static var firstVersion: UInt32 { Machine.firstVersion }

    static func adopt(_ effect: Any) throws -> Any {
        guard let effect = effect as? any Encodable else { return effect }
        return try CodedValue.message(Machine.Effect.self, from: CodedValue.message(effect), isStrict: true)
    }

    var messageCount: Int? { agendaStatus?.messageCount }

    func connect(_ parts: NodeParts, to world: TestSurroundings) {
        let loop = parts.loops.loop
        // A test may read any node at any time, and its last command must be compared on all of them.
        raft.commitWaiters.beginWait()
        setPerformer(
            EffectPerformer(maximumConcurrent: 16) { effect, id, _, ended in
                let error = world.perform(effect, id)
                // Meanwhile the leader may fail, and the next one repeats the effect.
                loop.after(.milliseconds(20), Block { ended(error) })
            })
        setTransport(
            DelayingTransport(receiver: batchReceiver, loop: loop, delays: Locked(RandomSource(seed: parts.seed))))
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
