public import Raft

/// The id, time, timers, effects and messages of a ``ReplicatedActor``, while it applies a message or fires a timer.
public struct ActorContext<Target: ReplicatedActor> {
    /// The id of the actor.
    public let id: String
    /// The entry that is being applied. Its index rises with each message to this actor, so it can be a fencing token.
    public let entry: LogID
    /// The time at which the leader accepted the entry: see ``ApplicationContext/now``.
    public let now: LeaderTime
    /// The ``ActorService/version`` that the group had when the entry was written: see ``ApplicationContext/version``.
    public let version: UInt32
    /// The identity of the client, such as `raft://prod/client/ann`. Nil unless a client has sent the message.
    public let caller: String?
    /// The actor that has sent the message or reply; nil if none has.
    public let sender: ActorAddress?
    /// Whether this message has created the actor.
    public let isNew: Bool
    /// Random numbers that are the same on every replica: see ``ApplicationContext/random``.
    public var random: RandomSource
    /// The number of unfinished effects of all actors in this group. Refuse new work while there are too many.
    public var pendingEffectCount: Int { earlierEffectCount + requests.effects.count }

    @usableFromInline let earlierEffectCount: Int
    @usableFromInline let agenda: ActorInvocation.Agenda
    @usableFromInline var requests: ActorRequests

    @inlinable
    init(_ invocation: ActorInvocation) {
        id = invocation.id
        entry = invocation.entry
        now = invocation.now
        version = invocation.version
        caller = invocation.caller
        sender = invocation.sender
        isNew = invocation.isNew
        random = invocation.random
        earlierEffectCount = invocation.pendingEffectCount
        agenda = invocation.agenda
        requests = invocation.requests
    }

    /// Sets a timer, or moves it if it is set. It never fires early, and fires late while there is no leader.
    ///
    /// A time that has passed counts as ``now``.
    public mutating func setTimer(_ timer: Target.Timer, at time: LeaderTime) {
        requests.timers.append(.init(timer: timer, due: max(time, agenda.earliestDueTime), wanted: time))
    }

    /// Sets a timer for `delay` after ``now``.
    public mutating func setTimer(_ timer: Target.Timer, after delay: Duration) { setTimer(timer, at: now + delay) }

    /// Sets or renews a lease: a timer that starts again after an outage. See ``ApplicationContext/setLease(_:for:)``.
    public mutating func setLease(_ timer: Target.Timer, for duration: Duration) {
        setTimer(timer, after: duration)
        requests.timers[requests.timers.count - 1].lease = duration
    }

    /// Removes a timer or a lease, if it is set.
    public mutating func cancelTimer(_ timer: Target.Timer) { requests.timers.append(.init(timer: timer)) }

    /// When a timer is due; nil if it is not set. A timer that is held is due ``now``.
    public func dueTime(of timer: Target.Timer) -> LeaderTime? {
        if let change = requests.timers.last(where: { timer == $0.timer as? Target.Timer }) { return change.due }
        return agenda.dueTime?(timer, agenda.birth)
    }

    /// Asks for work outside the actor. The host that leads its group does it at least once.
    ///
    /// That host logs the effects of a call before it runs them, so a key always belongs to one value. If another replica
    /// or build requests other effects for the same call, the logged ones count.
    public mutating func request(_ effect: Target.Effect) { requests.effects.append(effect) }

    /// Sends a message to another actor, or to this one. It is applied exactly once, after this actor's earlier messages to
    /// the same receiver. If it cannot be, it comes back to ``ReplicatedActor/undelivered(_:in:)``.
    ///
    /// It waits while the receiver's group has no leader, and messages to other groups continue. `raft group list`
    /// reports messages that have waited for ten seconds, or that fill half of the outbox.
    ///
    /// All messages from one group to another share a queue, so the messages of other actors wait behind a whole flood.
    /// Flow control keeps clients served meanwhile, but a client waits about 30 ms for each group that sends.
    public mutating func send(_ message: some ActorMessage, to id: String) {
        add(addressed(message, to: id), fault: nil)
    }

    /// Like ``send(_:to:)``, and this actor gets the reply as a message.
    ///
    /// A reply to a removed actor creates it again, unless you ``refuse()`` the reply.
    public mutating func send<Answer: ActorReply<Target>>(_ message: Answer.Request, to id: String, reply: Answer.Type)
    {
        var request = addressed(message, to: id)
        request.note = Array(Answer.name.utf8)[...]
        let isListed = Target.messages.contains { $0 == Answer.self }
        add(request, fault: isListed ? nil : "its reply \(Answer.name) is not listed in the messages of \(Target.kind)")
    }

    /// The number of messages that this actor's group has sent to the group of another actor, and that are not known to have
    /// arrived. Those of the current message are not counted, and those of other actors only once the log has them.
    /// Refuse new work while there are too many.
    public func backlog(to type: any ReplicatedActor.Type, _ id: String) -> Int {
        agenda.backlogs?.count(from: address, to: ActorAddress(kind: type.kind, id: id)) ?? 0
    }

    private var address: ActorAddress { ActorAddress(kind: Target.kind, id: id) }

    private func addressed<Message: ActorMessage>(_ message: Message, to id: String) -> AddressedMessage {
        AddressedMessage(
            purpose: .message, requiredVersion: message.requiredVersion, sender: address,
            receiver: ActorAddress(kind: Message.Target.kind, id: id), name: type(of: message).name,
            body: message.stableBytes[...])
    }

    private mutating func add(_ message: AddressedMessage, fault: String?) {
        requests.messages.append(OutgoingMessage(message: message, fault: fault))
    }

    /// Removes the actor after this message or timer. The next message creates it anew.
    ///
    /// Its effects still run, and its messages arrive. Its timers never fire, but take memory until they are due: cancel distant ones.
    public mutating func remove() { requests.isRemoved = true }

    /// Refuses this message: it does not create the actor, and its idempotency key is not stored. The sender gets the reply
    /// as usual, and can try again with the same key.
    ///
    /// ```swift
    /// guard context.pendingEffectCount < 1000 else {
    ///     context.refuse()
    ///     return .busy
    /// }
    /// ```
    ///
    /// Only a message that does nothing else can be refused. One that changes or removes the actor, sets or cancels a timer,
    /// requests an effect or sends a message is an ordinary one, so that a repetition cannot do that again. Outside a message's
    /// `apply` this method does nothing.
    ///
    /// A refusal is not final if an earlier attempt with that key got no answer. That attempt may still arrive, and be
    /// applied.
    ///
    /// Adding a refusal to an existing message is a change of behaviour, so put it under `if context.version`.
    public mutating func refuse() { requests.isRefused = true }
}
