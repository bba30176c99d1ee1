internal import Raft

/// One timer that is set, as a value, as the bytes of a snapshot, or as both.
///
/// Only its methods are generic, so that moving and searching rows needs no knowledge of the program's types.
///
///     i64 due time · u64 owner · u64 digest · u32 length and CBOR of the timer
///
/// From cluster version 8 on, the length may have its highest bit set. A u64 origin then stands between it and the CBOR.
/// With the next bit, the i64 duration of a lease stands directly before the CBOR.
///
/// The owner is the birth of the timer's actor, or 0. Only the build that wrote the snapshot relies on the owner and
/// the digest. A held timer has the due time 2^63 − 2, or 2^63 − 3 after a trap.
struct TimerRow: Sendable {
    /// Timers fire in this order.
    struct Place: Comparable {
        let due: LeaderTime
        /// Rises with each timer that is set. Replicas agree on the order of these numbers, but not on their values.
        let number: UInt64

        static func < (a: Place, b: Place) -> Bool { a.due == b.due ? a.number < b.number : a.due < b.due }
    }

    private final class Value<Timer: Sendable>: Sendable {
        let timer: Timer
        init(_ timer: Timer) { self.timer = timer }
    }

    /// The due time, the owner, the digest and the length.
    static let headerSize = 28
    private static let originFlag: UInt32 = 1 << 31
    private static let leaseFlag: UInt32 = 1 << 30

    let place: Place
    /// See ``TimerTable/init(owner:)``.
    let owner: UInt64
    /// See ``Origins``; 0 for a timer that was set below cluster version 8. No digest covers it.
    let origin: UInt64
    /// The duration of a lease in nanoseconds; 0 for any other timer.
    let lease: Int64
    /// Nil for a timer from a snapshot.
    private let value: (any AnyObject & Sendable)?
    /// The digest of the value; nil until it is needed.
    private(set) var digest: UInt64?
    /// The row as a snapshot holds it; empty until one does.
    var saved: ArraySlice<UInt8> = []

    init(_ timer: some Sendable, at place: Place, owner: UInt64, origin: UInt64, lease: Int64) {
        self.place = place
        self.owner = owner
        self.origin = origin
        self.lease = lease
        value = Value(timer)
    }

    /// Reads a row of a snapshot without decoding its timer.
    init(from reader: inout ByteReader, number: UInt64) throws(RaftError) {
        let all = reader.rest
        place = Place(due: LeaderTime(nanoseconds: try reader.take(Int64.self)), number: number)
        owner = try reader.take(UInt64.self)
        digest = try reader.take(UInt64.self)
        value = nil
        let length = try reader.take(UInt32.self)
        let hasOrigin = length & Self.originFlag != 0
        origin = hasOrigin ? try reader.take(UInt64.self) : 0
        guard hasOrigin == (origin != 0) else { throw RaftError(.corrupt, "saved timers: one has the origin 0") }
        let isLease = length & Self.leaseFlag != 0
        lease = isLease ? try reader.take(Int64.self) : 0
        guard isLease == (lease > 0) else { throw RaftError(.corrupt, "saved timers: a lease has no duration") }
        _ = try reader.take(count: Int(length & ~(Self.originFlag | Self.leaseFlag)))
        saved = all[..<reader.rest.startIndex]
    }

    func timer<Timer: Codable & Sendable>(as _: Timer.Type) throws -> Timer {
        if let value = value as? Value<Timer> { return value.timer }
        let start = Self.headerSize + (origin == 0 ? 0 : 8) + (lease == 0 ? 0 : 8)
        return try CodedValue.state(Timer.self, in: saved.dropFirst(start))
    }

    /// Returns the digest of the value, and computes it the first time.
    mutating func takeDigest(as type: (some Codable & Sendable).Type) throws -> UInt64 {
        let known = try digest ?? CodedValue.digest(of: timer(as: type))
        digest = known
        return known
    }

    /// Fills in ``saved``, and checks that it can be read back.
    mutating func encode(as type: (some Codable & Sendable).Type) throws {
        var bytes: [UInt8] = []
        bytes.put(place.due.nanoseconds)
        bytes.put(owner)
        bytes.put(try takeDigest(as: type))
        let value = try CodedValue.state(timer(as: type))
        let flags = (origin == 0 ? 0 : Self.originFlag) | (lease == 0 ? 0 : Self.leaseFlag)
        bytes.put(UInt32(clamping: value.count) | flags)
        if origin != 0 { bytes.put(origin) }
        if lease != 0 { bytes.put(lease) }
        bytes += value
        saved = bytes[...]
    }
}
