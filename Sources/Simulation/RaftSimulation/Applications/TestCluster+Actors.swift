public import Raft
public import RaftApplication

extension TestCluster {
    /// Creates a cluster that holds all actors of a service. The other parameters are as for a state machine.
    ///
    /// The service's groups share one log. Messages between two groups take up to half a second, so they overtake others
    /// as they can on hosts.
    public convenience init<Service>(
        _: Service.Type, seed: UInt64 = 1, nodeCount: Int = 3, configure: (inout Configuration) -> Void = { _ in }
    ) throws where Machine == ActorGroup<Service> {
        try Service.validate()
        try self.init(
            seed, nodeCount,
            {
                $0.applicationVersion = Service.version
                configure(&$0)
            }, TestGuest { try SimulatedMember($0, machine: ActorGroup(), in: TestSurroundings($1)) })
        let outline = ReleaseOutline(
            application: Machine.self, initial: nil, version: settings.applicationVersion, build: "")
        _ = try outline.flaws(after: nil, hasData: false)
            .judge("\(Service.self) would not start", remedy: "Correct it", settings)
    }

    /// Sends a message to an actor, and returns its reply.
    ///
    /// - Throws: `RaftError.Code.notAuthorized` if the service does not allow it for `caller`, an identity such as
    ///   `raft://test/client/ann`. Without one, it is a host's own message.
    @discardableResult
    public func send<Service, Message: ActorMessage>(
        _ message: Message, to id: String, as caller: String? = nil
    ) throws -> Message.Reply where Machine == ActorGroup<Service> {
        try send(Message.self, as: caller, in: Machine.Command(message, to: id))
    }

    /// Like ``send(_:to:as:)``, with an idempotency key.
    @discardableResult
    public func send<Service, Message: ActorMessage>(
        _ message: Message, to id: String, key: String, as caller: String? = nil
    ) throws -> Message.Reply where Machine == ActorGroup<Service> {
        try send(Message.self, as: caller, in: Machine.Command(message, to: id, key: key))
    }

    private func send<Service, Message: ActorMessage>(
        _: Message.Type, as caller: String?, in command: Machine.Command
    ) throws -> Message.Reply where Machine == ActorGroup<Service> {
        if let caller, !command.isAllowed(for: caller) {
            throw RaftError(.notAuthorized, "\(caller) may not send this \(Message.name)")
        }
        return try write(command, as: caller).reply(to: Message.self)
    }

    /// Runs until all messages between actors have arrived, including those that they cause.
    ///
    /// - Throws: `RaftError.Code.deadlineExceeded` if some are still under way after a minute.
    public func deliverMessages<Service>() throws where Machine == ActorGroup<Service> {
        let deadline = now + .seconds(60)
        while now < deadline {
            try advance(by: .milliseconds(50))
            if try guest.members[leader()]?.messageCount() == 0 { return }
        }
        throw RaftError(
            .deadlineExceeded,
            "messages between actors are still under way after a minute; do the actors send them in a loop?")
    }

    /// Returns an actor's answer to a query. `caller` is as for ``send(_:to:as:)``.
    public func query<Service, Asked: ActorQuery>(
        _ query: Asked, of id: String, as caller: String? = nil
    ) throws -> Asked.Answer where Machine == ActorGroup<Service> {
        let question = try ActorQuestion<Service, Asked>(query, of: id)
        if let caller, !question.isAllowed(for: caller) {
            throw RaftError(.notAuthorized, "\(caller) may not ask this \(Asked.name)")
        }
        return try question.answer(from: self.query { copy $0 })
    }

    /// The effects of one kind of actor that were done, in order. One that was repeated is here twice, with the same key.
    public func effects<Service, Target: ReplicatedActor>(
        of type: Target.Type
    ) -> [(effect: Target.Effect, actor: String, key: String)] where Machine == ActorGroup<Service> {
        effects.compactMap { effect, id in effect.value(of: type).map { ($0, effect.id, effect.key(id)) } }
    }

    /// Sets what an attempt of an effect of one kind does. If it throws, it is tried again. It must not call the cluster.
    public func onEffect<Service, Target: ReplicatedActor>(
        of type: Target.Type, _ body: @escaping (Target.Effect, _ actor: String, _ key: String) throws -> Void
    ) where Machine == ActorGroup<Service> {
        onEffect { [others = guest.onEffect] effect, id in
            guard let own = effect.value(of: type) else { return try others(effect, id) }
            try body(own, effect.id, effect.key(id))
        }
    }
}

extension TestRelease {
    /// One version of a service of actors.
    public init<Service>(_: Service.Type) where Machine == ActorGroup<Service> {
        self.init(version: Service.version) { ActorGroup() }
    }
}
