public import Raft

extension ActorGroup {
    /// A message and the actor that it is for, written as the CBOR list `[kind, id, name, message]`, or
    /// `[kind, id, name, key, seconds, message]`.
    public struct Command: ReplicatedCommand, CustomStringConvertible {
        let kind: ActorCatalog.Kind
        let handler: ActorHandler
        /// The id of the actor.
        public let id: String
        /// The message.
        public let message: any ActorMessage
        private(set) var key: MessageKey?

        /// - Throws: `RaftError.Code.invalidConfiguration` for an unlisted type, or an id without 1 to 255 bytes.
        public init<Message: ActorMessage>(_ message: Message, to id: String) throws(RaftError) {
            try ActorID.check(id)
            kind = try ActorCatalog.of(Service.self).kind(of: Message.Target.self)
            handler = try kind.handler(of: message)
            self.id = id
            self.message = message
        }

        /// The same with an idempotency key: see ``ActorService/keyLifetime``.
        public init<Message: ActorMessage>(_ message: Message, to id: String, key: String) throws(RaftError) {
            try self.init(message, to: id)
            self.key = try MessageKey(checking: key, seconds: Service.keySeconds)
        }

        public var requiredVersion: UInt32 { message.requiredVersion }
        public var description: String { "\(message) to \(kind.name) \(id.debugDescription)" }

        package func isAllowed(for caller: String) -> Bool {
            guard handler.type.isOpenToClients else { return false }
            return Service.allows(
                ActorCall(kind: kind.name, id: id, name: handler.name, message: message, isQuery: false, caller: caller)
            )
        }

        /// Why a group must not take it; nil if it is the actor's group.
        package func misrouting(to index: Int) -> String? { Service.misrouting(of: kind.name, id, to: index) }

        public func encode(into bytes: inout [UInt8]) {
            // A host decodes a client's command and encodes it again, so the log gets the lifetime of the service.
            let key = key.map { MessageKey(text: $0.text, seconds: Service.keySeconds) }
            MessageHead.put(kind: kind.nameBytes, id: id, name: handler.nameBytes, key: key, into: &bytes)
            CodedValue.command(message, into: &bytes)
        }

        public init(decoding bytes: ArraySlice<UInt8>) throws {
            let head = try MessageHead(of: bytes)
            let kind = try head.kind(in: .of(Service.self))
            let handler = try head.handler(in: kind)
            let id = try head.id()
            let (key, body) = try head.keyAndBody()
            message = try CodedValue.command(handler.type, from: body)
            self.kind = kind
            self.handler = handler
            self.id = id
            self.key = key
        }
    }

    /// The reply to any message. It has the bytes of the reply alone.
    ///
    /// They are its CBOR, or nothing for `Void`. If the key was used for another message, they are FF FF and a text.
    public struct Output: ReplicatedOutput {
        fileprivate let content: ActorHandler.Reply

        init(_ content: ActorHandler.Reply) { self.content = content }
        init(refusing reason: String) { content = ActorHandler.Reply(refusing: reason) }
        public init(decoding bytes: ArraySlice<UInt8>) { content = .unread(bytes) }
        public func encode(into bytes: inout [UInt8]) { content.encode(into: &bytes) }

        /// Why the message was not applied; nil if it was.
        package var refusal: String? {
            guard case .unread(let bytes) = content else { return nil }
            return ActorHandler.Reply.refusal(in: bytes)
        }

        /// Returns it as the reply to a type of message.
        ///
        /// - Throws: `RaftError.Code.invalidConfiguration` if its key was used for another message. `RaftError.Code.corrupt`
        ///   if it has another form; that message was applied all the same.
        public func reply<Message: ActorMessage>(to _: Message.Type) throws(RaftError) -> Message.Reply {
            if let refusal { throw RaftError(.invalidConfiguration, refusal) }
            do { return try content.read() } catch { throw RaftError(unreadableReplyTo: Message.name, error) }
        }
    }
}

extension ActorGroup.Command {
    @_documentation(visibility: internal)
    public static var commandHooks: CommandHooks? { CommandHooks(subject: subject(of:), replacement: { _, _ in nil }) }

    private static func subject(of bytes: ArraySlice<UInt8>) -> TrapSubject? {
        try? MessageHead(of: bytes).subject()
    }
}

extension ActorGroup.Output: ErasedOutput {
    package var hashOfPairs: UInt64 {
        guard case .value(let value) = content else { return 0 }
        return ReplyPairs.hash(of: value)
    }
}

extension ActorGroup.Output {
    var programValue: any Sendable {
        switch content {
        case .nothing: ()
        case .value(let value): value
        case .unread(let bytes): Array(bytes)
        }
    }
}

extension RaftNode {
    /// Sends a message to an actor of a single group, and returns its reply. The retries and errors are those of `write`.
    @discardableResult
    public func send<Service, Message: ActorMessage>(
        _ message: Message, to id: String, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> Message.Reply where Machine == ActorGroup<Service> {
        try await write(Machine.Command(message, to: id), timeout: timeout).reply(to: Message.self)
    }
}
