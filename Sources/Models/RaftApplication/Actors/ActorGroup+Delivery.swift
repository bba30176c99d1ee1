internal import Raft

extension ActorGroup {
    static func requiredVersion(of message: AddressedMessage) throws -> UInt32 {
        try ActorID.check(message.receiver.id)
        let kind = try ActorCatalog.of(Service.self).kind(named: message.receiver.kind)
        guard message.purpose != .returned else { return message.requiredVersion }
        let decoded = try message.decoded(for: kind.handler(named: message.name))
        // A reply becomes a message only here, so its sender could not ask it.
        guard message.purpose == .reply else { return message.requiredVersion }
        guard decoded.requiredVersion <= Service.version else {
            throw RaftError(
                .unsupportedByMembers,
                "it needs version \(decoded.requiredVersion), and the service has version \(Service.version)")
        }
        return decoded.requiredVersion
    }

    mutating func receive(
        _ message: AddressedMessage, answeringOn route: MessageRoute, in context: inout ApplicationContext<Self>
    ) throws {
        let kind = try catalog.kind(named: message.receiver.kind)
        let id = ActorID(message.receiver.id)
        let stamp = context.stamp
        let cause = message.history.causedAt
        if cause != .zero, let birth = tables[kind.position].birth(of: id), birth > cause.rawValue {
            let reason = "\(message.receiver) was removed, and another actor has its id"
            return context.messageStore.park(message, as: .undelivered, because: reason, in: stamp)
        }
        guard message.purpose != .returned else {
            let isHandled = try tables[kind.position].undelivered(UndeliveredMessage(message), to: id, in: &context)
            if !isHandled, stamp.logsMessages { context.messageStore.park(message, as: .undelivered, in: stamp) }
            return
        }
        let handler = try kind.handler(named: message.name)
        context.sender = message.sender
        context.origins.beginReceiving(message)
        let reply = try tables[kind.position].apply(
            try message.decoded(for: handler), by: handler, to: id, in: &context)
        context.sender = nil
        guard message.wantsReply else { return }
        var answer = AddressedMessage(
            purpose: .reply, sender: message.receiver, receiver: message.sender,
            name: String(decoding: message.note, as: UTF8.self), body: message.body, note: reply.stableBytes[...])
        answer.origin = context.origins.origin(of: answer)
        context.messageStore.enqueue(answer, on: route, in: stamp)
    }
}

extension AddressedMessage {
    fileprivate func decoded(for handler: ActorHandler) throws -> any ActorMessage {
        guard purpose == .reply else { return try CodedValue.command(handler.type, from: body) }
        guard let type = handler.type as? any ActorReply.Type else {
            throw RaftError(.corrupt, "\(handler.type) is no ActorReply")
        }
        return try type.init(in: self)
    }
}

extension CodedValue {
    /// The error of an encoder may have another text on each replica.
    fileprivate static func withoutErrorText(_ bytes: [UInt8]) -> [UInt8] {
        bytes.first == 0xFF ? [0xFF] + "its encoder has failed, as for NaN".utf8 : bytes
    }
}

extension ActorMessage {
    var stableBytes: [UInt8] {
        var bytes: [UInt8] = []
        CodedValue.command(self, into: &bytes)
        return CodedValue.withoutErrorText(bytes)
    }
}

extension ActorHandler.Reply {
    var stableBytes: [UInt8] {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return CodedValue.withoutErrorText(bytes)
    }
}

extension MessageRoute {
    init(from sender: ActorAddress, to receiver: ActorAddress, groupCount: Int) {
        self.init(
            source: UInt8(truncatingIfNeeded: groupOfActor(sender.kind, sender.id, among: groupCount)),
            destination: UInt8(truncatingIfNeeded: groupOfActor(receiver.kind, receiver.id, among: groupCount)))
    }
}
