internal import Raft

/// A message from one actor to another, as outboxes and entries hold it.
///
///     u8 (1 message, 2 reply, 3 returned) · u32 version · texts: kind and id of the sender and of the receiver, and
///     the name · u64 `origin`, if the first byte has bit 64 · u32 length and `note` · CBOR of the message ·
///     a `MessageHistory`, if the first byte has bit 128
struct AddressedMessage: Sendable {
    enum Purpose: UInt8 {
        case message = 1
        case reply
        /// It could not be delivered, and is on its way back.
        case returned
    }

    var purpose: Purpose
    /// It waits until the receiver's group has this version of the service.
    var requiredVersion: UInt32 = 0
    var sender, receiver: ActorAddress
    var name: String
    /// The encoded message. A reply has its request here.
    var body: ArraySlice<UInt8>
    /// For a message, the name of the ``ActorReply`` that it wants, if any. For a reply, its value. For a returned message,
    /// the reason.
    var note: ArraySlice<UInt8> = []
    var history = MessageHistory()
    /// The cause of the receiver's effects: see ``Origins``. 0 below cluster version 8, and for a returned message.
    var origin: UInt64 = 0

    private static let originFlag: UInt8 = 0x40
    private static let flags = originFlag | MessageHistory.flag

    /// Stands for its sender and its receiver. If two pairs have the same number, they only share their order.
    var pair: UInt64 { StableHash.mix(sender.stableHash, receiver.stableHash) }

    var wantsReply: Bool { purpose == .message && !note.isEmpty }

    var text: String {
        "\(purpose == .returned ? "undelivered" : "message") \(name) to \(receiver), from \(sender)"
    }

    /// For a returned message: the ``text`` of the one that could not be delivered, and why not.
    var textOfOriginal: String { "message \(name) to \(sender), from \(receiver)" }
    var reasonOfReturn: String { String(decoding: note, as: UTF8.self) }

    /// Held together with a client's message of the same name to the same actor.
    var subject: TrapSubject {
        let held = purpose == .returned ? "undelivered \(name)" : name
        let family = "\(receiver.kind)/\(held)"
        return TrapSubject(.command, key: "\(family)/\(receiver.id)", family: family, text: text)
    }

    /// A decoder sees only the bytes, so only messages with the same bytes are held together, until several have trapped.
    var decodingSubject: TrapSubject {
        let hash = StableHash.mix(StableHash.fnv(body), StableHash.fnv(purpose == .reply ? note : []))
        let type = "\(receiver.kind)/\(name)"
        return TrapSubject(.command, key: "\(type) \(hash)", family: "decoding \(type)", text: "decoding \(text)")
    }

    /// Why a leader must not propose it; nil if it may. A hang in `allows` does not count, because messages do not ask that.
    func hold(in traps: ReplicaTraps?) -> RaftError? {
        guard let traps, traps.hasQuarantines else { return nil }
        return traps.refusal(of: decodingSubject) ?? traps.refusal(of: subject, ignoresHangs: true)
    }

    func returned(because reason: String) -> AddressedMessage {
        AddressedMessage(
            purpose: .returned, sender: receiver, receiver: sender, name: name, body: purpose == .message ? body : [],
            note: Array(reason.cut(toBytes: 300).utf8)[...])
    }

    /// The same with a history.
    ///
    /// - Parameter index: the entry that has sent this message, unless its history names an earlier one.
    func returned(because reason: String, sentAt index: LogIndex) -> AddressedMessage {
        var original = self
        original.noteSent(at: index)
        if purpose == .message { original.body = [] }
        var returned = returned(because: reason)
        returned.history = MessageHistory(causedAt: original.history.sentAt, original: original.encoded[...])
        return returned
    }

    /// For a returned message, the one that could not be delivered. Nil if its contents are gone.
    var original: AddressedMessage? {
        guard purpose == .returned else { return nil }
        // A group below cluster version 5 returns no history.
        var original =
            (try? AddressedMessage(decoding: history.original))
            ?? AddressedMessage(purpose: .message, sender: receiver, receiver: sender, name: name, body: [])
        if original.purpose == .message { original.body = body }
        return original.body.isEmpty ? nil : original
    }

    mutating func noteSent(at index: LogIndex) { if history.sentAt == .zero { history.sentAt = index } }

    /// A returned message keeps its reason.
    mutating func removeContents() {
        body = []
        history.original = []
        if purpose != .returned { note = [] }
    }

    static func isReturned(_ encoded: [UInt8]) -> Bool {
        encoded.first.map { $0 & ~flags } == Purpose.returned.rawValue
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(64 + body.count + note.count)
        bytes.append(
            purpose.rawValue | (history.isEmpty ? 0 : MessageHistory.flag) | (origin == 0 ? 0 : Self.originFlag))
        bytes.put(requiredVersion)
        bytes.put(sender)
        bytes.put(receiver)
        bytes.put(short: name)
        if origin != 0 { bytes.put(origin) }
        bytes.put(UInt32(truncatingIfNeeded: note.count))
        bytes += note
        bytes += body
        if !history.isEmpty { history.encode(into: &bytes) }
        return bytes
    }
}

extension AddressedMessage {
    /// Finds the messages of one sender without decoding them.
    struct SenderFilter {
        /// The purpose and the required version precede the sender.
        private static let offset = 5
        private var address: [UInt8] = []

        init(_ sender: ActorAddress) { address.put(sender) }

        func matches(_ encoded: [UInt8]) -> Bool { encoded.dropFirst(Self.offset).starts(with: address) }
    }

    init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "message between actors")
        let number = try rest.take(UInt8.self)
        guard let purpose = Purpose(rawValue: number & ~Self.flags) else {
            throw RaftError(.corrupt, "kind \(number) of messages between actors needs a later release")
        }
        self.purpose = purpose
        requiredVersion = try rest.take(UInt32.self)
        sender = ActorAddress(kind: try rest.takeShortText(), id: try rest.takeShortText())
        receiver = ActorAddress(kind: try rest.takeShortText(), id: try rest.takeShortText())
        name = try rest.takeShortText()
        if number & Self.originFlag != 0 { origin = try rest.take(UInt64.self) }
        note = try rest.take(count: Int(try rest.take(UInt32.self)))
        body = rest.rest
        if number & MessageHistory.flag != 0 { history = try MessageHistory.take(from: &body) }
    }
}

extension ActorAddress {
    /// The same in every process and release. Only an invalid id is longer than 255 bytes, and encoding cuts it.
    var stableHash: UInt64 { StableHash.mix(StableHash.fnv(kind.utf8), StableHash.fnv(id.utf8.prefix(255))) }
}

extension [UInt8] {
    fileprivate mutating func put(_ address: ActorAddress) {
        put(short: address.kind)
        put(short: address.id)
    }

    /// Writes at most 300 bytes. Valid names and ids are shorter, so an invalid one is still invalid after the cut.
    mutating func put(short text: String) {
        var text = text
        text.withUTF8 { bytes in
            put(UInt16(Swift.min(bytes.count, 300)))
            append(contentsOf: UnsafeBufferPointer(rebasing: bytes.prefix(300)))
        }
    }
}

extension ByteReader {
    mutating func takeShortText() throws(RaftError) -> String {
        String(decoding: try take(count: Int(try take(UInt16.self))), as: UTF8.self)
    }
}
