/// The idempotency key of a write. It stands before the session's header in an entry of kind `.sessionCommand`.
///
///     "RAFTKEY1" · i64 time · 16 bytes of the `KeyHash` · u64 digest of the command · u32 lifetime in seconds ·
///     u32 0 if a new key is refused
///
/// It has all that a decision depends on, because the members' clocks, settings and releases may differ.
package struct KeyHeader: Sendable {
    static let size = 48
    /// Stands where other entries have their session. No log gets this long, so no session has this id.
    static let mark: UInt64 = 0x3159_454B_5446_4152
    private static let timeOffset = 8

    /// Set by the leader; nil until then, and if it does not know the clocks of a quorum.
    var time: LeaderTime?
    let hash: KeyHash
    /// Tells another command with the same key.
    let commandDigest: UInt64
    var lifetimeSeconds: UInt32 = 0
    /// False if the member that took the write had no memory for more keys.
    var mayBeNew = true

    static func begins(_ payload: ArraySlice<UInt8>) -> Bool { payload.withUnsafeBytes(begins) }

    @inline(__always)
    static func begins(_ payload: UnsafeRawBufferPointer) -> Bool {
        payload.count >= size + SessionRequest.headerSize && payload.loadUnaligned(as: UInt64.self) == mark.littleEndian
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.put(Self.mark)
        bytes.put(time?.nanoseconds ?? 0)
        bytes.put(hash.low)
        bytes.put(hash.high)
        bytes.put(commandDigest)
        bytes.put(lifetimeSeconds)
        bytes.put(UInt32(mayBeNew ? 1 : 0))
    }

    /// Replaces the time of the header that begins at this place of the payload.
    static func setTime(_ time: LeaderTime?, in payload: inout [UInt8], at start: Int) {
        withUnsafeBytes(of: (time?.nanoseconds ?? 0).littleEndian) {
            payload.replaceSubrange(start + timeOffset..<start + timeOffset + $0.count, with: $0)
        }
    }
}

extension KeyHeader {
    /// - Parameters:
    ///   - caller: the identity of a client; nil for the program itself, on whichever member.
    ///   - command: of the program's own type.
    package init(_ text: String, of caller: String?, for command: some ReplicatedCommand) throws(RaftError) {
        try KeyHash.check(text)
        var name: [UInt8] = []
        name.put(caller ?? "")
        name.put(text)
        self.init(hash: KeyHash(of: name), commandDigest: Self.digest(of: command))
    }

    /// Equal `Codable` values can have different bytes, as with a set.
    private static func digest(of command: some ReplicatedCommand) -> UInt64 {
        if let value = command as? any Encodable { return CodedValue.digest(of: value) }
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        return StableHash.fnv(bytes)
    }

    /// Nil for the payload of a session command without a key.
    init?(of payload: ArraySlice<UInt8>) throws(RaftError) {
        guard Self.begins(payload) else { return nil }
        var rest = ByteReader(payload.dropFirst(Self.timeOffset), of: "idempotency key")
        let nanoseconds = try rest.take(Int64.self)
        time = nanoseconds == 0 ? nil : LeaderTime(nanoseconds: nanoseconds)
        hash = KeyHash(low: try rest.take(UInt64.self), high: try rest.take(UInt64.self))
        commandDigest = try rest.take(UInt64.self)
        lifetimeSeconds = try rest.take(UInt32.self)
        mayBeNew = try rest.take(UInt32.self) != 0
    }

    mutating func setLifetime(_ lifetime: Duration) {
        lifetimeSeconds = UInt32(clamping: (lifetime.bounded + .nanoseconds(999_999_999)).clampedSeconds)
    }
}

extension EntryKind {
    /// The number of bytes before the command in a payload of this kind.
    @inline(__always)
    func headerSize(of payload: UnsafeRawBufferPointer) -> Int {
        guard self == .sessionCommand else { return 0 }
        return KeyHeader.begins(payload) ? KeyHeader.size + SessionRequest.headerSize : SessionRequest.headerSize
    }

    @inline(__always)
    func headerSize(of payload: ArraySlice<UInt8>) -> Int { payload.withUnsafeBytes { headerSize(of: $0) } }

    /// The command in a payload of this kind.
    func command(in payload: ArraySlice<UInt8>) -> ArraySlice<UInt8> { payload.dropFirst(headerSize(of: payload)) }
}
