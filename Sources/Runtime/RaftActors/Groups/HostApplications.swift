/// Gives each replica of a host of applications its performer of effects, and its transport for messages.
final class HostApplications<Machine: ReplicatedApplication>: Sendable {
    struct Effects {
        let runner: EffectRunner
        let refusal: @Sendable (Machine.Effect) -> RaftError?
        let perform: @Sendable (String, Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    }

    private let replicas: LocalReplicas<ApplicationEngine<Machine>>
    /// Performers are set under this lock, so that a replica that begins meanwhile gets the current one.
    private let effects = Locked<Effects?>(nil)
    private let transport = Locked<(any BatchTransport)?>(nil)

    init(_ replicas: LocalReplicas<ApplicationEngine<Machine>>) {
        self.replicas = replicas
        replicas.onNew.set { [effects, transport] name, engine in
            effects.withLock { Self.give($0, to: engine, of: name) }
            if let transport = transport.withLock({ $0 }) { engine.setTransport(transport) }
        }
    }

    func setTransport(_ new: any BatchTransport) {
        transport.withLock { $0 = new }
        for engine in replicas.all.valuesByKey { engine.setTransport(new) }
    }

    /// Offers the effects again that were refused.
    func resumeEffects() {
        for engine in replicas.all.valuesByKey { engine.resumeEffects() }
    }

    /// Begins no further attempt, and gives up no effect. Running attempts go on.
    func endEffects() { _ = set(nil) }

    /// - Returns: false if others are set already.
    func set(_ new: Effects?) -> Bool {
        effects.withLock { effects in
            guard new == nil || effects == nil else { return false }
            effects = new
            for (name, engine) in replicas.all.sorted(by: { $0.key < $1.key }) { Self.give(new, to: engine, of: name) }
            return true
        }
    }

    private static func give(_ effects: Effects?, to engine: ApplicationEngine<Machine>, of name: String) {
        let performer: EffectPerformer<Machine.Effect>? = effects.map { effects in
            var performer = effects.runner.performer(on: engine.raft) { try await effects.perform(name, $0, $1, $2) }
            performer.refusal = effects.refusal
            return performer
        }
        engine.setPerformer(performer)
    }
}
