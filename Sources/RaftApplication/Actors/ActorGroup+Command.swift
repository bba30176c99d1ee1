public import Raft
internal import RaftCodable

extension ActorGroup {
    /// A message and the actor that it is for, written as the CBOR list `[kind, id, name, message]`.
    public struct Command: ReplicatedCommand, CustomStringConvertible {
        let kind: ActorCatalog<Service>.Kind
        /// The id of the actor.
        public let id: String
        /// The message.
        public let message: any ActorMessage

        /// - Throws: `RaftError.Code.invalidConfiguration` for an unlisted type, or an id without 1 to 255 bytes.
        public init<Message: ActorMessage>(_ message: Message, to id: String) throws(RaftError) {
            try ActorID.check(id)
            kind = try ActorCatalog<Service>.shared.kind(of: Message.Target.self)
            guard kind.messages[Message.name] == Message.self else {
                throw RaftError(
                    .invalidConfiguration, "\(Message.self) is not listed in \(Message.Target.self).messages; add it")
            }
            (self.id, self.message) = (id, message)
        }

        private var name: String { type(of: message).name }
        public var requiredVersion: UInt32 { message.requiredVersion }
        public var description: String { "\(message) to \(kind.name) \(id.debugDescription)" }

        package func isAllowed(for caller: String) -> Bool {
            Service.allows(
                ActorCall(kind: kind.name, id: id, name: name, message: message, isQuery: false, caller: caller))
        }

        /// Why a group must not take it; nil if it is the actor's group.
        package func misrouting(to index: Int) -> String? { Service.misrouting(of: kind.name, id, to: index) }

        public func encode(into bytes: inout [UInt8]) {
            bytes.append(Head.listOfFour)
            Head.put(kind.name, into: &bytes)
            Head.put(id, into: &bytes)
            Head.put(name, into: &bytes)
            CodedValue.command(message, into: &bytes)
        }

        public init(decoding bytes: ArraySlice<UInt8>) throws {
            guard bytes.first == Head.listOfFour else { throw Head.malformed }
            var reader = ByteReader(bytes.dropFirst(), of: "message to an actor")
            kind = try ActorCatalog<Service>.shared.kind(named: Head.text(from: &reader))
            id = try Head.text(from: &reader)
            let name = try Head.text(from: &reader)
            guard let type = kind.messages[name] else {
                throw RaftError(
                    .corrupt,
                    "\(kind.type).messages has no message \(name.debugDescription); run a release that lists it")
            }
            message = try CodedValue.command(type, from: reader.rest)
        }
    }

    /// The reply to any message. It has the bytes of the reply alone.
    public struct Output: ReplicatedOutput {
        fileprivate let content: any ReplicatedOutput

        init(_ content: any ReplicatedOutput) { self.content = content }
        public init(decoding bytes: ArraySlice<UInt8>) { content = UnreadReply(decoding: bytes) }
        public func encode(into bytes: inout [UInt8]) { content.encode(into: &bytes) }

        /// Returns it as the reply to a type of message.
        ///
        /// - Throws: `RaftError.Code.corrupt` if it has another form. The message was applied all the same.
        public func reply<Message: ActorMessage>(to _: Message.Type) throws(RaftError) -> Message.Reply {
            if let own = content as? CodedOutput<Message.Reply> { return own.value }
            var bytes: [UInt8] = []
            encode(into: &bytes)
            do { return try CodedOutput<Message.Reply>(decoding: bytes[...]).value } catch {
                throw RaftError(
                    .corrupt, "\(Message.name) was applied, but its reply cannot be read: \(error)", outcome: .unknown)
            }
        }
    }
}

extension ActorGroup.Command: NamedCommand {
    package static func subject(of bytes: ArraySlice<UInt8>) -> TrapSubject? {
        var reader = ByteReader(bytes.dropFirst(), of: "message to an actor")
        guard let kind = try? Head.text(from: &reader), let id = try? Head.text(from: &reader),
            let name = try? Head.text(from: &reader)
        else { return nil }
        return TrapSubject(
            .command, key: "\(kind)/\(name)/\(id)", text: "message \(name) to \(kind) \(id.debugDescription)")
    }
}

extension ActorGroup.Output: ProgramValue {
    package var programValue: any Sendable { (content as? any ProgramValue)?.programValue ?? content }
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

private struct UnreadReply: ReplicatedOutput {
    private let bytes: ArraySlice<UInt8>

    init(decoding bytes: ArraySlice<UInt8>) { self.bytes = bytes }
    func encode(into bytes: inout [UInt8]) { bytes += self.bytes }
}

/// The CBOR before a message. A coder would take longer for it than for most messages.
private enum Head {
    static let listOfFour: UInt8 = 0x84
    private static let shortText: UInt8 = 0x60
    private static let countedText: UInt8 = 0x78

    static var malformed: RaftError { RaftError(.corrupt, "the command is no message to an actor") }

    /// - Parameter text: has 1 to 255 bytes.
    static func put(_ text: String, into bytes: inout [UInt8]) {
        let count = UInt8(text.utf8.count)
        if count >= 24 { bytes.append(countedText) }
        bytes.append(count >= 24 ? count : shortText + count)
        bytes += text.utf8
    }

    static func text(from reader: inout ByteReader) throws -> String {
        let first = try reader.take(UInt8.self)
        guard (shortText...countedText).contains(first) else { throw malformed }
        let count = first == countedText ? try reader.take(UInt8.self) : first - shortText
        guard count > 0, let text = CodedValue.text(try reader.take(count: Int(count))) else { throw malformed }
        return text
    }
}
