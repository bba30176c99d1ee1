internal import Raft
internal import RaftCodable

extension ActorGroup: HasMail {
    var holdsAllGroups: Bool { index == nil }

    static func requiredVersion(of letter: Letter) throws -> UInt32 {
        try ActorID.check(letter.receiver.id)
        let kind = try ActorCatalog.of(Service.self).kind(named: letter.receiver.kind)
        guard letter.purpose != .returned else { return letter.requiredVersion }
        let message = try letter.message(for: kind.handler(named: letter.name))
        // A reply becomes a message only here, so its sender could not ask it.
        guard letter.purpose == .reply else { return letter.requiredVersion }
        guard message.requiredVersion <= Service.version else {
            throw RaftError(
                .unsupportedByMembers,
                "it needs version \(message.requiredVersion), and the service has version \(Service.version)")
        }
        return message.requiredVersion
    }

    mutating func receive(_ letter: Letter, on route: MailRoute, in context: inout ApplicationContext<Self>) throws {
        let (kind, id) = (try catalog.kind(named: letter.receiver.kind), ActorID(letter.receiver.id))
        guard letter.purpose != .returned else {
            return try tables[kind.position].undelivered(UndeliveredMessage(letter), to: id, in: &context)
        }
        let handler = try kind.handler(named: letter.name)
        context.sender = letter.sender
        let reply = try tables[kind.position].apply(try letter.message(for: handler), by: handler, to: id, in: &context)
        context.sender = nil
        guard letter.purpose == .message, !letter.note.isEmpty else { return }
        let answer = Letter(
            purpose: .reply, sender: letter.receiver, receiver: letter.sender,
            name: String(decoding: letter.note, as: UTF8.self), body: letter.body, note: reply.stableBytes[...])
        let stamp = context.stamp
        context.mail.post(answer, on: route.reversed, in: stamp)
    }
}

extension Letter {
    fileprivate func message(for handler: ActorHandler) throws -> any ActorMessage {
        guard purpose == .reply else { return try CodedValue.command(handler.type, from: body) }
        guard let type = handler.type as? any ActorReply.Type else {
            throw RaftError(.corrupt, "\(handler.type) is no ActorReply")
        }
        return try type.init(in: self)
    }
}

// What becomes a part of the state must not depend on the cluster's version. Every release with actors reads `Data` as bytes.

extension CodedValue {
    /// The error of an encoder may have another text on each replica.
    fileprivate static func withoutErrorText(_ bytes: [UInt8]) -> [UInt8] {
        bytes.first == 0xFF ? [0xFF] + "its encoder has failed, as for NaN".utf8 : bytes
    }
}

extension ActorMessage {
    var stableBytes: [UInt8] {
        var bytes: [UInt8] = []
        DataForm.$allowsBytes.withValue(.always) { CodedValue.command(self, into: &bytes) }
        return CodedValue.withoutErrorText(bytes)
    }
}

extension ActorHandler.Reply {
    var stableBytes: [UInt8] {
        var bytes: [UInt8] = []
        DataForm.$allowsBytes.withValue(.always) { encode(into: &bytes) }
        return CodedValue.withoutErrorText(bytes)
    }
}

extension MailRoute {
    init(from sender: ActorAddress, to receiver: ActorAddress, groupCount: Int) {
        self.init(
            source: UInt8(truncatingIfNeeded: groupOfActor(sender.kind, sender.id, among: groupCount)),
            destination: UInt8(truncatingIfNeeded: groupOfActor(receiver.kind, receiver.id, among: groupCount)))
    }
}
