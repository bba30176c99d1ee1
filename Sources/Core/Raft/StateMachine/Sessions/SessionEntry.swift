/// The limits of a session. They are part of the entry that registers it, so that all nodes use the same limits,
/// whatever their own settings are.
struct SessionLimits: Hashable, Sendable {
    /// The maximum number of sessions. Registering another one ends the session that has been silent for longest.
    var sessions: UInt32
    /// The maximum number of the session's commands that are remembered. Another command is refused until the client
    /// acknowledges some replies.
    var replies: UInt32
    /// The maximum size of their replies in bytes. Above it, the replies with the lowest numbers are dropped.
    var replyBytes: UInt32
    var owner: SessionOwner?
}

/// The client to whom a session belongs.
package struct SessionOwner: Hashable, Sendable {
    /// ASCII, so that all nodes compare names alike.
    let name: String
    /// The most sessions of this user. Registering another one ends its session that has been silent for longest.
    let maximumCount: UInt32

    /// Owns the sessions of nodes and hosts themselves. No client can have this name.
    package static let members = SessionOwner("(members)")

    package init(_ name: String, maximumCount: UInt32 = .max) {
        self.name = name
        self.maximumCount = maximumCount
    }
}

/// The operation of an entry of kind `.session`.
enum SessionOperation: Hashable, Sendable {
    /// Registers a session. Its id is the index of the entry.
    case register(SessionLimits)
    /// Keeps a session alive. The client has received every reply below this number.
    case keepAlive(SessionID, lowestUnanswered: UInt64)
    case close(SessionID)
    /// Ends the session unless a later entry than this one refers to it. The leader proposes this according to its
    /// clock, but only the log decides whether it happens.
    case expire(SessionID, unheardSince: LogIndex)

    private static let size = 17

    /// Encodes a tag of one byte and two numbers (little-endian). A registration has three, and with tag 5 the limit
    /// and the name of its owner after them.
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.size)
        switch self {
        case .register(let limits):
            bytes.append(limits.owner == nil ? 1 : 5)
            bytes.put(limits.sessions)
            bytes.put(limits.replies)
            bytes.put(limits.replyBytes)
            if let owner = limits.owner {
                bytes.put(owner.maximumCount)
                bytes.put(counted: Array(owner.name.utf8))
            }
        case .keepAlive(let session, let lowest):
            bytes.append(2)
            bytes.put(session.rawValue)
            bytes.put(lowest)
        case .close(let session):
            bytes.append(3)
            bytes.put(session.rawValue)
        case .expire(let session, let index):
            bytes.append(4)
            bytes.put(session.rawValue)
            bytes.put(index.rawValue)
        }
        return bytes
    }

    /// - Throws: ``RaftError/Code/corrupt`` for anything else. If nodes interpreted an entry differently, their states
    ///   would silently diverge.
    init(decoding payload: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(payload, of: "session entry")
        switch try rest.take(UInt8.self) {
        case 1, 5:
            var limits = SessionLimits(
                sessions: try rest.take(UInt32.self), replies: try rest.take(UInt32.self),
                replyBytes: try rest.take(UInt32.self))
            if payload.first == 5 {
                let count = try rest.take(UInt32.self)
                limits.owner = SessionOwner(
                    String(decoding: try rest.takeCounted(), as: UTF8.self), maximumCount: count)
            }
            self = .register(limits)
        case 2: self = .keepAlive(SessionID(try rest.take(UInt64.self)), lowestUnanswered: try rest.take(UInt64.self))
        case 3: self = .close(SessionID(try rest.take(UInt64.self)))
        case 4:
            self = .expire(
                SessionID(try rest.take(UInt64.self)), unheardSince: LogIndex(try rest.take(UInt64.self)))
        case let tag:
            throw RaftError(
                .corrupt,
                "session entry with tag \(tag), which this version does not support; run the version that wrote it")
        }
        try rest.end()
    }
}

/// The header of an entry of kind `.sessionCommand`: session, sequence and lowest unanswered number, 8 bytes each
/// (little-endian). The command follows it, and a ``KeyHeader`` may come before it.
extension SessionRequest {
    package static let headerSize = 24

    package func encode(into bytes: inout [UInt8]) {
        // A client may name any session. The rest of its entry must not be read as a key.
        bytes.put(session.rawValue == KeyHeader.mark ? 0 : session.rawValue)
        bytes.put(sequence)
        bytes.put(lowestUnanswered)
    }

    /// - Throws: ``RaftError/Code/corrupt`` if there are fewer bytes than a header has.
    init(decoding payload: ArraySlice<UInt8>) throws(RaftError) {
        guard payload.count >= Self.headerSize else {
            throw ByteReader(payload, of: "session command").tooShort(Self.headerSize)
        }
        self = payload.withUnsafeBytes { header in
            let start = KeyHeader.begins(header) ? KeyHeader.size : 0
            func number(at offset: Int) -> UInt64 {
                UInt64(littleEndian: header.loadUnaligned(fromByteOffset: start + offset, as: UInt64.self))
            }
            return SessionRequest(
                session: SessionID(number(at: 0)), sequence: number(at: 8), lowestUnanswered: number(at: 16))
        }
    }
}

extension [UInt8] {
    /// Appends a number in little-endian order. Inlinable, like all of ``ByteReader``, because this is twenty times
    /// slower if the type is not known at compile time.
    @inlinable
    package mutating func put<T: FixedWidthInteger>(_ value: T) {
        Swift.withUnsafeBytes(of: value.littleEndian) { append(contentsOf: $0) }
    }

    /// Appends a length of 32 bits, and the bytes.
    @inlinable
    package mutating func put(counted bytes: [UInt8]) {
        put(UInt32(bytes.count))
        self += bytes
    }
}

/// Reads numbers from the beginning of bytes that came from a disk or a peer.
@usableFromInline
package struct ByteReader {
    /// The bytes that have not been read yet. Only the methods below change this. It is not private because they are
    /// inlined.
    @usableFromInline package var rest: ArraySlice<UInt8>
    private let what: String

    package init(_ bytes: ArraySlice<UInt8>, of what: String) {
        rest = bytes
        self.what = what
    }

    private func corrupt(_ reason: String) -> RaftError { RaftError(.corrupt, "\(what): \(reason)") }

    @usableFromInline
    func tooShort(_ count: Int) -> RaftError { corrupt("\(rest.count) bytes are left, but \(count) are expected") }

    @inlinable
    package mutating func take<T: FixedWidthInteger>(_: T.Type) throws(RaftError) -> T {
        let size = MemoryLayout<T>.size
        guard rest.count >= size else { throw tooShort(size) }
        defer { rest = rest.dropFirst(size) }
        return T(littleEndian: rest.withUnsafeBytes { $0.loadUnaligned(as: T.self) })
    }

    @inlinable
    package mutating func take(count: Int) throws(RaftError) -> ArraySlice<UInt8> {
        guard rest.count >= count else { throw tooShort(count) }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }

    /// Reads a length of 32 bits, and then that many bytes.
    @inlinable
    package mutating func takeCounted() throws(RaftError) -> [UInt8] {
        Array(try take(count: Int(try take(UInt32.self))))
    }

    /// - Throws: If any bytes are left.
    package func end() throws(RaftError) {
        guard rest.isEmpty else { throw corrupt("\(rest.count) bytes too many") }
    }
}
