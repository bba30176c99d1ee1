internal import Raft

// Runs the code of actors.

extension ActorTable {
    typealias Context<Service: ActorService> = ApplicationContext<ActorGroup<Service>>

    mutating func apply<Service, Message: ActorMessage>(
        _ message: Message, by handler: ActorHandler, to id: ActorID, in context: inout Context<Service>
    ) throws -> ActorHandler.Reply {
        try change(Message.Target.self, id, by: "message \(handler.name)", in: &context) {
            handler.erase(message.apply(to: &$0, in: &$1))
        }
    }

    mutating func fire<Service>(_ timer: ActorGroup<Service>.Timer, in context: inout Context<Service>) throws {
        func fire<Target: ReplicatedActor>(_ type: Target.Type) throws {
            guard birth(of: timer.id) == timer.birth, let own = timer.value as? Target.Timer else { return }
            try change(type, timer.id, by: "a timer", in: &context) { $0.fire(own, in: &$1) }
        }
        try fire(target)
    }

    mutating func gaveUp<Service>(
        on effect: ActorGroup<Service>.Effect, id: EffectID, reason: String, in context: inout Context<Service>
    ) throws {
        func giveUp<Target: ReplicatedActor>(_ type: Target.Type) throws {
            let actor = ActorID(effect.id)
            guard let birth = birth(of: actor), birth <= id.index.rawValue, let own = effect.value(of: type)
            else { return }
            try change(type, actor, by: "gaveUp", in: &context) { $0.gaveUp(on: own, reason: reason, in: &$1) }
        }
        try giveUp(target)
    }

    /// Returns false if the actor does not exist, or does not implement the method.
    mutating func undelivered<Service>(
        _ message: UndeliveredMessage, to id: ActorID, in context: inout Context<Service>
    ) throws -> Bool {
        func tell<Target: ReplicatedActor>(_ type: Target.Type) throws -> Bool {
            try change(type, id, by: "undelivered", in: &context) { actor, context in
                actor.undelivered(message, in: &context)
                return !context.ignoresUndelivered
            }
        }
        guard birth(of: id) != nil else { return false }
        return try tell(target)
    }

    // The rare steps are functions that are not inlined, because this would else look up their types for every message.
    @inline(__always)
    private mutating func change<Service, Target: ReplicatedActor, Reply>(
        _: Target.Type, _ id: ActorID, by cause: @autoclosure () -> String, in outer: inout Context<Service>,
        _ body: (inout Target, inout ActorContext<Target>) -> Reply
    ) throws -> Reply {
        let cell: Cell<Target> = try cellToChange(of: id, birth: outer.entry.index.rawValue)
        var context = ActorContext<Target>()
        context.id = id.text
        context.entry = outer.entry
        context.now = outer.now
        context.version = outer.version
        context.caller = outer.caller
        context.sender = outer.sender
        context.isNew = cell.birth == outer.entry.index.rawValue
        context.random = outer.random
        context.pendingEffectCount = outer.effects.count
        context.earliestDueTime = outer.earliestDueTime
        if outer.timers.queue.count > 0 { Self.showTimers(of: outer, to: &context, birth: cell.birth) }
        if outer.messageStore.waitingCount > 0 {
            context.earlierMessages = RouteBacklogs(outer.messageStore, groupCount: Service.groupCount)
        }
        let reply = body(&cell.state, &context)
        // With a second reference, the next change would copy all timers or messages.
        context.earlierDueTime = nil
        context.earlierMessages = nil
        outer.random = context.random
        if observer != nil { report(cause(), of: Service.self, cell.state, reply, context) }
        if let requests = context.requests {
            Self.pass(requests, to: &outer, id, birth: cell.birth, isRemoved: context.isRemoved)
        }
        if context.isRefused { outer.isMessageRefused = true }
        if context.isRemoved { remove(id) }
        return reply
    }

    @inline(never)
    private func report<Target, Reply>(
        _ cause: String, of service: any ActorService.Type, _ state: Target, _ reply: Reply,
        _ context: ActorContext<Target>
    ) {
        observer?.actorWasCalled(in: context.entry.index) {
            ActorOutcome(of: cause, state: state, reply: reply as? ActorHandler.Reply, context, .of(service))
        }
    }

    @inline(never)
    private static func showTimers<Service, Target>(
        of outer: Context<Service>, to context: inout ActorContext<Target>, birth: UInt64
    ) {
        context.earlierDueTime = { [timers = outer.timers, id = ActorID(context.id), now = outer.dueTimeOfHeld] in
            timers.dueTime(of: .init(kind: Target.kind, id: id, birth: birth, value: $0), ifHeld: now)
        }
    }

    @inline(never)
    private static func pass<Service, Target>(
        _ requests: ActorRequests<Target>, to outer: inout Context<Service>, _ id: ActorID, birth: UInt64,
        isRemoved: Bool
    ) {
        for change in requests.timers {
            let key = ActorGroup<Service>.Timer(kind: Target.kind, id: id, birth: birth, value: change.timer)
            if let due = change.due, !isRemoved { outer.setTimer(key, at: due) } else { outer.cancelTimer(key) }
        }
        for effect in requests.effects { outer.request(.init(kind: Target.kind, id: id.text, value: effect)) }
        let (stamp, version) = (outer.stamp, outer.version)
        for outgoing in requests.messages {
            let message = outgoing.message
            let receiver = outgoing.fault == nil ? message.receiver : message.sender
            let route = MessageRoute(from: message.sender, to: receiver, groupCount: Service.groupCount)
            if let fault = outgoing.fault {
                outer.messageStore.sendBack(message, because: fault, on: route, in: stamp)
            } else {
                outer.messageStore.send(message, on: route, in: stamp, version: version)
            }
        }
    }
}
