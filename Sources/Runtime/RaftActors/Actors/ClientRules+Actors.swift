extension ClientRules {
    /// The rules of a host of actors.
    package init<Service>(of _: Service.Type, in layout: GroupLayout) where Machine == ActorGroup<Service> {
        self.init()
        allowActors()
        refusalOfGroup = { layout.refusal(of: $0) }
        check = { group, command in
            guard let index = layout.index(of: group) else { return nil }
            return command.misrouting(to: index)
        }
    }

    /// For nodes that run a single `ActorGroup`: accepts the messages and queries that the service allows.
    public mutating func allowActors<Service>() where Machine == ActorGroup<Service> {
        func add<Asked: ActorQuery>(query _: Asked.Type) {
            let question = ActorQuestion<Service, Asked>.self
            allow(
                question, subject: { TrapSubject(actorQuery: $0, named: question.queryName) },
                inGroupIf: { _, query, caller in query.isAllowed(for: caller.uri) })
        }
        func add<Target: ReplicatedActor>(kind _: Target.Type) {
            for query in Target.queries { add(query: query) }
        }
        for kind in Service.actors { add(kind: kind) }
        allowCommands { $0.isAllowed(for: $1.uri) }
        actorCalls = ActorCallList(of: Service.self)
        remedyForUnknownQuery = "run a release that lists it in the actor's `queries`"
    }
}
