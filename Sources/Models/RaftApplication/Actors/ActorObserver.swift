package import Raft

/// Sees what each call of an actor has done on one replica. The hosts of `dev` have one for each replica.
package protocol ActorObserver: AnyObject, Sendable {
    /// - Parameter outcome: is costly, so it need not be called.
    func actorWasCalled(in entry: LogIndex, outcome: () -> ActorOutcome)
}

/// All that must be the same on every replica after one call of an actor.
package struct ActorOutcome: Encodable {
    /// Such as `account "ann"`.
    package let actor: String
    /// Such as `message deposit`.
    package let cause: String
    /// Nil if the actor was removed.
    package var state: (any Encodable)?
    private var reply: Value?
    private var timers: [Timer]
    private var effects: [Value]
    /// By receiver, because the order of messages to different receivers does not count.
    private var sent: [String: [[String: Value]]] = [:]

    private struct Value: Encodable {
        let value: any Encodable

        func encode(to encoder: any Encoder) throws {
            var container = encoder.singleValueContainer()
            try container.encode(value)
        }
    }

    private struct Timer: Encodable {
        let timer: Value
        let due: Int64?
    }

    private enum CodingKeys: CodingKey { case actor, state, reply, timers, effects, sent }

    init<Target: ReplicatedActor>(
        of cause: String, state: Target, reply: ActorHandler.Reply, _ invocation: ActorInvocation,
        _ catalog: ActorCatalog
    ) {
        actor = Target.name(of: ActorID(invocation.id))
        self.cause = cause
        let requests = invocation.requests
        if !requests.isRemoved { self.state = state }
        timers = requests.timers.map { Timer(timer: Value(value: $0.timer), due: $0.due?.nanoseconds) }
        effects = requests.effects.map { Value(value: $0) }
        if case .value(let value) = reply { self.reply = Value(value: value) }
        for message in requests.messages.map({ $0.message }) {
            // Equal messages can have different bytes.
            guard let handler = try? catalog.kind(named: message.receiver.kind).handler(named: message.name),
                let value: any ActorMessage = try? CodedValue.command(handler.type, from: message.body)
            else { continue }
            sent["\(message.receiver.kind) \(message.receiver.id)", default: []].append([
                message.name: Value(value: value)
            ])
        }
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(actor, forKey: .actor)
        if let state { try container.encode(state, forKey: .state) }
        try container.encodeIfPresent(reply, forKey: .reply)
        try container.encode(timers, forKey: .timers)
        try container.encode(effects, forKey: .effects)
        try container.encode(sent, forKey: .sent)
    }
}
