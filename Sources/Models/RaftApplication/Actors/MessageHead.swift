internal import Raft

/// The CBOR before a message: see ``ActorGroup/Command``. A coder would take longer for it than for most messages.
///
/// It only finds the parts. Each reader then makes values of those that it needs.
struct MessageHead {
    private static let listOfFour: UInt8 = 0x84
    private static let listOfSix: UInt8 = 0x86
    private static let fourByteNumber: UInt8 = 0x1A
    private static let shortText: UInt8 = 0x60
    private static let countedText: UInt8 = 0x78

    private static var malformed: RaftError { RaftError(.corrupt, "the command is no message to an actor") }

    private let bytes: ArraySlice<UInt8>
    private let kindRange: Range<Int>
    private let idRange: Range<Int>
    private let nameRange: Range<Int>

    // MARK: Writing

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

    // MARK: Reading

    init(of bytes: ArraySlice<UInt8>) throws {
        guard bytes.first == Self.listOfFour || bytes.first == Self.listOfSix else { throw Self.malformed }
        kindRange = try Self.rangeOfText(at: bytes.startIndex + 1, in: bytes)
        idRange = try Self.rangeOfText(at: kindRange.upperBound, in: bytes)
        nameRange = try Self.rangeOfText(at: idRange.upperBound, in: bytes)
        self.bytes = bytes
    }

    /// Names are first searched as bytes, which saves making strings of them.
    func kind(in catalog: ActorCatalog) throws -> ActorCatalog.Kind {
        for kind in catalog.kinds where bytes.has(kind.nameBytes, at: kindRange) { return kind }
        return try catalog.kind(named: text(at: kindRange))
    }

    func handler(in kind: ActorCatalog.Kind) throws -> ActorHandler {
        for handler in kind.handlers where bytes.has(handler.nameBytes, at: nameRange) { return handler }
        return try kind.handler(named: text(at: nameRange))
    }

    func id() throws -> String { try text(at: idRange) }

    func subject() throws -> TrapSubject {
        TrapSubject(message: try text(at: nameRange), to: try text(at: kindRange), try id())
    }

    /// Its name in a `ReleaseOutline`.
    func outlineSubject() throws -> String {
        ReleaseOutline.subject(ofMessage: try text(at: nameRange), to: try text(at: kindRange))
    }

    /// The bytes of the message; nil if it has an idempotency key.
    var bodyWithoutKey: ArraySlice<UInt8>? { bytes.first == Self.listOfFour ? bytes[nameRange.upperBound...] : nil }

    /// The idempotency key, if there is one, and the bytes of the message.
    func keyAndBody() throws -> (MessageKey?, ArraySlice<UInt8>) {
        if let bodyWithoutKey { return (nil, bodyWithoutKey) }
        let keyRange = try Self.rangeOfText(at: nameRange.upperBound, in: bytes)
        var reader = ByteReader(bytes[keyRange.upperBound...], of: "message to an actor")
        guard try reader.take(UInt8.self) == Self.fourByteNumber else { throw Self.malformed }
        let key = MessageKey(text: try text(at: keyRange), seconds: try reader.take(UInt32.self).byteSwapped)
        return (key, reader.rest)
    }

    private func text(at range: Range<Int>) throws -> String {
        guard let text = bytes.text(at: range) else { throw Self.malformed }
        return text
    }

    /// Returns where the bytes of the text are whose CBOR begins at `index`. It must not be empty.
    private static func rangeOfText(at index: Int, in bytes: ArraySlice<UInt8>) throws -> Range<Int> {
        guard index + 1 < bytes.endIndex, (shortText...countedText).contains(bytes[index]) else { throw malformed }
        let isCounted = bytes[index] == countedText
        let start = index + (isCounted ? 2 : 1)
        let count = Int(isCounted ? bytes[index + 1] : bytes[index] - shortText)
        guard count > 0, start + count <= bytes.endIndex else { throw malformed }
        return start..<start + count
    }
}

extension ActorCatalog {
    /// Nil unless the bytes begin like a listed message.
    func handler(ofCommand bytes: ArraySlice<UInt8>) -> ActorHandler? {
        guard let head = try? MessageHead(of: bytes) else { return nil }
        return try? head.handler(in: head.kind(in: self))
    }
}
