internal import Raft

// Runs the code of actors.

extension ActorTable {
    typealias Context<Service: ActorService> = ApplicationContext<ActorGroup<Service>>

    /// Applies the bytes of a message, with the code that is specialized for its type.
    @inline(__always)
    mutating func apply<Service>(
        encoded message: ArraySlice<UInt8>, at cursor: inout CommandCursor, by handler: ActorHandler, to id: ActorID,
        in context: inout Context<Service>
    ) throws -> ActorHandler.Reply {
        try invoke(id, by: "message \(handler.name)", in: &context) {
            try handler.hooks.apply(message, &cursor, handler, &$0, &$1)
        }
    }

    mutating func apply<Service, Message: ActorMessage>(
        _ message: Message, by handler: ActorHandler, to id: ActorID, in context: inout Context<Service>
    ) throws -> ActorHandler.Reply {
        try invoke(id, by: "message \(handler.name)", in: &context) { try $0.apply(message, by: handler, during: &$1) }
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
            var isHandled = false
            try change(type, id, by: "undelivered", in: &context) { actor, context in
                actor.undelivered(message, in: &context)
                isHandled = !context.requests.ignoresUndelivered
            }
            return isHandled
        }
        guard birth(of: id) != nil else { return false }
        return try tell(target)
    }

    private mutating func change<Service, Target: ReplicatedActor>(
        _ type: Target.Type, _ id: ActorID, by cause: String, in outer: inout Context<Service>,
        _ body: (inout Target, inout ActorContext<Target>) -> Void
    ) throws {
        _ = try invoke(id, by: cause, in: &outer) { table, invocation in
            try table.changeState(of: type, during: &invocation) { state, invocation in
                invocation.withContext(for: type) { body(&state, &$0) }
                return .nothing
            }
        }
    }

    /// Creates the actor if it does not exist, completes the invocation with its birth, and passes its state to `body`.
    @usableFromInline
    mutating func changeState<Target: ReplicatedActor>(
        of _: Target.Type, during invocation: inout ActorInvocation,
        _ body: (inout Target, inout ActorInvocation) -> ActorHandler.Reply
    ) throws -> ActorHandler.Reply {
        let index = invocation.entry.index.rawValue
        let cell: Cell<Target> = try cellToChange(of: ActorID(invocation.id), birth: index)
        invocation.agenda.birth = cell.birth
        invocation.isNew = cell.birth == index
        let reply = cell.run(body, during: &invocation)
        if invocation.requests.isRefused, invocation.isNew { invocation.requests.isRemoved = true }
        return reply
    }

    /// Prepares an invocation for `body`, which calls ``changeState(of:during:_:)``. Then does what the actor has asked for.
    ///
    /// The rare steps are functions that are not inlined, because this would else look up their types for every message.
    @inline(__always)
    private mutating func invoke<Service>(
        _ id: ActorID, by cause: @autoclosure () -> String, in outer: inout Context<Service>,
        _ body: (inout ActorTable, inout ActorInvocation) throws -> ActorHandler.Reply
    ) throws -> ActorHandler.Reply {
        var invocation = ActorInvocation(
            id: id.text, entry: outer.entry, now: outer.now, version: outer.version, caller: outer.caller,
            sender: outer.sender, random: outer.random, pendingEffectCount: outer.effects.count)
        invocation.agenda.earliestDueTime = outer.earliestDueTime
        invocation.agenda.checksRefusal = !outer.earlier.believesRefusals
        invocation.agenda.hasKey = outer.keyedMessage != nil
        if hasTimers, outer.timers.queue.count > 0 { showTimers(of: outer, to: &invocation) }
        if outer.messageStore.waitingCount > 0 {
            invocation.agenda.backlogs = RouteBacklogs(outer.messageStore, groupCount: Service.groupCount)
        }

        let reply = try body(&self, &invocation)

        // With a second reference, the next change would copy all timers or messages.
        invocation.agenda.dueTime = nil
        invocation.agenda.backlogs = nil
        outer.random = invocation.random
        if observer != nil { try report(cause(), of: Service.self, reply, invocation) }
        if invocation.requests.changesAgenda {
            pass(invocation.requests, to: &outer, id, birth: invocation.agenda.birth)
        }
        if invocation.requests.isRefused { outer.keyedMessage?.isRefused = true }
        if invocation.requests.isRemoved { remove(id) }
        return reply
    }

    @inline(never)
    private func report(
        _ cause: String, of service: any ActorService.Type, _ reply: ActorHandler.Reply, _ invocation: ActorInvocation
    ) throws {
        func report<Target: ReplicatedActor>(_: Target.Type) throws {
            guard let state: Target = try state(of: ActorID(invocation.id)) else { return }
            observer?.actorWasCalled(in: invocation.entry.index) {
                ActorOutcome(of: cause, state: state, reply: reply, invocation, .of(service))
            }
        }
        try report(target)
    }

    @inline(never)
    private func showTimers<Service>(of outer: Context<Service>, to invocation: inout ActorInvocation) {
        let id = ActorID(invocation.id)
        invocation.agenda.dueTime = { [target, timers = outer.timers, now = outer.dueTimeOfHeld] timer, birth in
            timers.dueTime(of: .init(kind: target.kind, id: id, birth: birth, value: timer), ifHeld: now)
        }
    }

    @inline(never)
    private func pass<Service>(
        _ requests: ActorRequests, to outer: inout Context<Service>, _ id: ActorID, birth: UInt64
    ) {
        for change in requests.timers {
            let key = ActorGroup<Service>.Timer(kind: target.kind, id: id, birth: birth, value: change.timer)
            if let duration = change.lease, !requests.isRemoved {
                outer.setLease(key, for: duration)
            } else if let time = change.wanted, !requests.isRemoved {
                outer.setTimer(key, at: time)
            } else {
                outer.cancelTimer(key)
            }
        }
        for effect in requests.effects { outer.request(.init(kind: target.kind, id: id.text, value: effect)) }
        if requests.effects.count > 1, outer.earlier.sortsEffects {
            outer.effects.sortLast(requests.effects.count, by: \.rank)
        }
        let (stamp, version) = (outer.stamp, outer.version)
        for outgoing in requests.messages {
            var message = outgoing.message
            message.origin = outer.origins.origin(of: message)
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
