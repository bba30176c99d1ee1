package import Raft

extension ReleaseOutline {
    /// The outline of an application, or of the actors that it holds.
    ///
    /// - Parameter initial: the state before the first command; nil if each group has its own.
    package init<Machine: ReplicatedApplication>(
        application _: Machine.Type, initial: Machine?, version: UInt32, build: String, start: Start = Start()
    ) {
        self.init(version: version, build: build, start: start) { outline in
            if let hooks = Machine.actorHooks {
                for kind in hooks.kinds() { outline.add(actor: kind) }
            } else {
                outline.add(machine: initial, migrations: Self.migrations(Machine.migrations))
                outline.add(Machine.Timer.self, as: "the timer")
                outline.add(Machine.Effect.self, as: "the effect")
                outline.add(Machine.EmittedEvent.self, as: "the event")
            }
        }
    }

    private mutating func add<Target: ReplicatedActor>(actor _: Target.Type) {
        add(Target.Timer.self, as: "the timer of \(Target.kind)")
        add(Target.Effect.self, as: "the effect of \(Target.kind)")
        for message in Target.messages.map({ $0 as any ActorMessage.Type }) { add(message: message) }
        add(actor: Target.kind, initial: Target(), migrations: Self.migrations(Target.migrations)) {
            Target(migratedTo: .max)
        }
    }

    private mutating func add<Message: ActorMessage>(message _: Message.Type) {
        add(message: Message.self, reply: Message.Reply.self, named: Message.name, to: Message.Target.kind)
    }

    private static func migrations<State>(_ list: [StateMigration<State>]) -> Migrations<State> {
        Migrations(to: list.map(\.version)) { state, old, new in list.run(on: &state, after: old, through: new) }
    }
}
