public import Raft
internal import RaftCodable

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
            guard let handler = kind.handlers.first(where: { $0.type == Message.self }) else {
                throw RaftError(
                    .invalidConfiguration, "\(Message.self) is not listed in \(Message.Target.self).messages; add it")
            }
            // A subclass may have a name of its own.
            self.handler = type(of: message) == Message.self ? handler : try kind.handler(named: type(of: message).name)
            (self.id, self.message) = (id, message)
        }

        /// The same with an idempotency key: see ``ActorService/keyLifetime``.
        public init<Message: ActorMessage>(_ message: Message, to id: String, key: String) throws(RaftError) {
            try self.init(message, to: id)
            guard (1...255).contains(key.utf8.count) else {
                throw RaftError(.invalidConfiguration, "the key has \(key.utf8.count) bytes; it must have 1 to 255")
            }
            self.key = MessageKey(text: key, seconds: Service.keySeconds)
        }

        public var requiredVersion: UInt32 { message.requiredVersion }
        public var requiredFeature: CommandFeature? { key == nil ? nil : .idempotencyKey }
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
            Head.put(kind: kind.nameBytes, id: id, name: handler.nameBytes, key: key, into: &bytes)
            CodedValue.command(message, into: &bytes)
        }

        public init(decoding bytes: ArraySlice<UInt8>) throws {
            var rest = bytes
            (kind, id, handler, key) = try Head.take(from: &rest, ActorCatalog.of(Service.self))
            message = try CodedValue.command(handler.type, from: rest)
        }
    }

    /// The reply to any message. It has the bytes of the reply alone.
    public struct Output: ReplicatedOutput {
        fileprivate let content: ActorHandler.Reply

        init(_ content: ActorHandler.Reply) { self.content = content }
        init(refusing reason: String) { content = .unread((Self.refusalMark + reason.utf8)[...]) }
        public init(decoding bytes: ArraySlice<UInt8>) { content = .unread(bytes) }
        public func encode(into bytes: inout [UInt8]) { content.encode(into: &bytes) }

        /// Neither CBOR nor an error's text begins like this.
        private static var refusalMark: [UInt8] { [0xFF, 0xFF] }

        /// Why the message was not applied; nil if it was.
        package var refusal: String? {
            guard case .unread(let bytes) = content, bytes.first == 0xFF, bytes.starts(with: Self.refusalMark) else {
                return nil
            }
            return String(decoding: bytes.dropFirst(2), as: UTF8.self)
        }

        /// Returns it as the reply to a type of message.
        ///
        /// - Throws: `RaftError.Code.invalidConfiguration` if its key was used for another message. `RaftError.Code.corrupt`
        ///   if it has another form; that message was applied all the same.
        public func reply<Message: ActorMessage>(to _: Message.Type) throws(RaftError) -> Message.Reply {
            if let refusal { throw RaftError(.invalidConfiguration, refusal) }
            do { return try content.read() } catch {
                throw RaftError(
                    .corrupt, "\(Message.name) was applied, but its reply cannot be read: \(error)", outcome: .unknown)
            }
        }
    }
}

extension ActorGroup.Command {
    @_documentation(visibility: internal)
    public static var commandHooks: CommandHooks? { CommandHooks(subject: subject(of:), replacement: { _, _ in nil }) }

    private static func subject(of bytes: ArraySlice<UInt8>) -> TrapSubject? {
        var reader = ByteReader(bytes.dropFirst(), of: "message to an actor")
        guard let kind = try? Head.text(from: &reader), let id = try? Head.text(from: &reader),
            let name = try? Head.text(from: &reader)
        else { return nil }
        return TrapSubject(message: name, to: kind, id)
    }
}

extension ActorGroup.Output {
    @_documentation(visibility: internal)
    public var outputHooks: OutputHooks? { OutputHooks(programValue: programValue) }

    private var programValue: any Sendable {
        switch content {
        case .nothing: ()
        case .value(let value): value
        case .unread(let bytes): Array(bytes)
        }
    }
}

extension ApplicationNode {
    /// Sends a message to an actor of a single group, and returns its reply. Options and errors are those of `propose`.
    @discardableResult
    public func send<Service, Message: ActorMessage>(
        _ message: Message, to id: String, options: ProposalOptions = ProposalOptions(forwarding: .toLeader())
    ) async throws(RaftError) -> Message.Reply where Machine == ActorGroup<Service> {
        try await propose(Machine.Command(message, to: id), options: options).reply(to: Message.self)
    }
}

extension ActorCatalog {
    /// Nil unless the bytes begin like a listed message.
    func handler(ofCommand bytes: ArraySlice<UInt8>) -> ActorHandler? {
        var rest = bytes
        guard let (_, _, handler, _) = try? Head.take(from: &rest, self) else { return nil }
        return handler
    }
}

/// The CBOR before a message. A coder would take longer for it than for most messages.
private enum Head {
    private static let listOfFour: UInt8 = 0x84
    private static let listOfSix: UInt8 = 0x86
    private static let fourByteNumber: UInt8 = 0x1A
    private static let shortText: UInt8 = 0x60
    private static let countedText: UInt8 = 0x78

    private static var malformed: RaftError { RaftError(.corrupt, "the command is no message to an actor") }

    /// Each has 1 to 255 bytes.
    static func put(kind: [UInt8], id: String, name: [UInt8], key: MessageKey?, into bytes: inout [UInt8]) {
        func put(count: Int) {
            if count >= 24 { bytes.append(countedText) }
            bytes.append(count >= 24 ? UInt8(count) : shortText + UInt8(count))
        }
        // Only for a new array: exact sizes would make repeated appending quadratic.
        if bytes.count < 64 { bytes.reserveCapacity(bytes.count + kind.count + id.utf8.count + name.count + 32) }
        bytes.append(key == nil ? listOfFour : listOfSix)
        put(count: kind.count)
        bytes += kind
        put(count: id.utf8.count)
        bytes += id.utf8
        put(count: name.count)
        bytes += name
        guard let key else { return }
        put(count: key.text.utf8.count)
        bytes += key.text.utf8
        bytes.append(fourByteNumber)
        bytes.put(key.seconds.byteSwapped)
    }

    /// Names are first searched as bytes, which saves making strings of them.
    static func take(
        from bytes: inout ArraySlice<UInt8>, _ catalog: ActorCatalog
    ) throws -> (ActorCatalog.Kind, id: String, ActorHandler, MessageKey?) {
        let hasKey = bytes.first == listOfSix
        guard hasKey || bytes.first == listOfFour else { throw malformed }
        var reader = ByteReader(bytes.dropFirst(), of: "message to an actor")
        let kindName = try self.bytes(from: &reader)
        let kind = try catalog.kinds.first { $0.nameBytes[...] == kindName } ?? catalog.kind(named: text(kindName))
        let id = try text(from: &reader)
        let name = try self.bytes(from: &reader)
        let handler = try kind.handlers.first { $0.nameBytes[...] == name } ?? kind.handler(named: text(name))
        let key = hasKey ? try key(from: &reader) : nil
        bytes = reader.rest
        return (kind, id, handler, key)
    }

    private static func key(from reader: inout ByteReader) throws -> MessageKey {
        let text = try text(from: &reader)
        guard try reader.take(UInt8.self) == fourByteNumber else { throw malformed }
        return MessageKey(text: text, seconds: try reader.take(UInt32.self).byteSwapped)
    }

    static func text(from reader: inout ByteReader) throws -> String { try text(bytes(from: &reader)) }

    private static func text(_ bytes: ArraySlice<UInt8>) throws -> String {
        guard let text = CodedValue.text(bytes) else { throw malformed }
        return text
    }

    private static func bytes(from reader: inout ByteReader) throws -> ArraySlice<UInt8> {
        let first = try reader.take(UInt8.self)
        guard (shortText...countedText).contains(first) else { throw malformed }
        let count = first == countedText ? try reader.take(UInt8.self) : first - shortText
        guard count > 0 else { throw malformed }
        return try reader.take(count: Int(count))
    }
}
