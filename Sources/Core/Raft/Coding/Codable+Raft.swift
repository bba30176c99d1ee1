// Commands, outputs and state machines that are Codable need no code for their bytes.

/// How a value that cannot be encoded is written: this byte begins no CBOR value. The reason follows, as text.
private let unencodable: UInt8 = 0xFF

func write<Value: Encodable>(_ value: Value, as kind: CBOR.Use, into bytes: inout [UInt8]) {
    // The usual replies are a head alone, and need no draft.
    if Value.self == Int.self, let number = UInt64(exactly: exactCast(value, as: Int.self)) {
        return CBORCursor.Head.unsigned.put(number, into: &bytes)
    }
    if Value.self == Bool.self {
        return bytes.append(exactCast(value, as: Bool.self) ? CBOR.Simple.yes : CBOR.Simple.no)
    }
    do { try encode(value, as: kind, into: &bytes) } catch {
        bytes.append(unencodable)
        bytes += text(of: error).utf8
    }
}

func encoded(_ value: some Encodable, as kind: CBOR.Use) throws -> [UInt8] {
    var bytes: [UInt8] = []
    try encode(value, as: kind, into: &bytes)
    return bytes
}

private func encode(_ value: some Encodable, as kind: CBOR.Use, into bytes: inout [UInt8]) throws {
    let isLenient = kind == .command && CodingMode.ofThread == .earlier
    try withEnoughStack(for: kind) { depth in
        try CBOREncoder.encode(
            value, into: &bytes, refusesNaN: kind == .command, maximumDepth: depth, isLenient: isLenient)
    }
}

func read<Value: Decodable>(_ type: Value.Type, as kind: CBOR.Use, from bytes: ArraySlice<UInt8>) throws -> Value {
    if bytes.first == unencodable {
        throw UnencodableValue(reason: String(decoding: bytes.dropFirst(), as: UTF8.self))
    }
    let leniency = CodingMode.ofThread.leniency(for: kind)
    do {
        return try withEnoughStack(for: kind) { depth in
            try CBORDecoder.decode(
                type, from: bytes, maximumDepth: depth, isStrict: kind != .output, leniency: leniency)
        }
    } catch {
        throw RaftError(.corrupt, "\(bytes.count) bytes are no \(type): \(text(of: error))")
    }
}

/// Encodes a state, and decodes it once.
///
/// - Parameter outerDepth: The number of containers that will be around it in the snapshot.
func verifiedBytes<State: Codable>(of state: State, atDepth outerDepth: Int = 0) throws -> [UInt8] {
    var bytes: [UInt8] = []
    var originals = LargeCollections()
    try withEnoughStack(for: .state) { depth in
        originals = LargeCollections()
        try CBOREncoder.encode(
            state, into: &bytes, refusesNaN: false, maximumDepth: depth - outerDepth, originals: originals)
    }
    let leniency = CodingMode.ofThread.leniency(for: .state)
    let isVerified =
        !originals.isEmpty
        && (try? withEnoughStack(for: .state) { depth in
            try CBORDecoder.decode(
                State.self, from: bytes[...], maximumDepth: depth, isStrict: true, leniency: leniency,
                originals: originals)
        }) != nil
    // In any doubt, the verdict is that of a real restore.
    if !isVerified { _ = try read(State.self, as: .state, from: bytes[...]) }
    return bytes
}

/// Encodes a state, and finds the objects to which it refers more than once.
private func encodedWithObjects(_ state: some Encodable) throws -> (bytes: [UInt8], shared: [SharedObjects.Repetition])
{
    try withEnoughStack(for: .state) { depth in
        var bytes: [UInt8] = []
        let objects = SharedObjects()
        try CBOREncoder.encode(state, into: &bytes, refusesNaN: false, maximumDepth: depth, objects: objects)
        return (bytes, objects.repetitions)
    }
}

/// What an error of a coder says, with the place in the value.
func text(of error: any Error) -> String {
    func say(_ path: [any CodingKey], _ text: String) -> String {
        path.isEmpty ? text : "\(path.map(\.stringValue).joined(separator: ".")): \(text)"
    }
    return switch error {
    case EncodingError.invalidValue(_, let context): say(context.codingPath, context.debugDescription)
    case DecodingError.typeMismatch(_, let context), DecodingError.valueNotFound(_, let context),
        DecodingError.keyNotFound(_, let context), DecodingError.dataCorrupted(let context):
        say(context.codingPath, context.debugDescription)
    default: "\(error)"
    }
}

/// A command that is `Codable` is written as CBOR (RFC 8949), by the names of its properties.
///
/// ```swift
/// struct Vote: ReplicatedCommand, Codable { var name: String }
/// ```
///
/// What was written stays in the log, so an older command must stay decodable: add optional properties, and neither rename
/// nor remove any. One that cannot be encoded, because it holds a NaN or has more than 200
/// levels perhaps, is refused with
/// `RaftError.Code.corrupt` before it is proposed: nothing happened.
///
/// A member with an older program does not apply a command without a new property: it stops and names the property. So that no
/// member has to, a command that uses a new property says so: see `ReplicatedCommand.requiredVersion`.
extension ReplicatedCommand where Self: Codable {
    public func encode(into bytes: inout [UInt8]) { write(self, as: .command, into: &bytes) }
    public init(decoding bytes: ArraySlice<UInt8>) throws { self = try read(Self.self, as: .command, from: bytes) }
}

/// An output that is `Codable` can be kept for sessions, and passed on from the leader, as a command is written. It may hold
/// `Double.nan`. When its own `encode(to:)` throws, who waits for it elsewhere than at the leader gets an error, although the
/// command was applied.
extension ReplicatedOutput where Self: Codable {
    public func encode(into bytes: inout [UInt8]) { write(self, as: .output, into: &bytes) }
    /// Leaves out what only a newer version of the program knows: the command was applied, and an error would hide that.
    public init(decoding bytes: ArraySlice<UInt8>) throws {
        self = try read(Self.self, as: .output, from: bytes)
    }
}

/// Numbers that are an output keep their fixed width, although they are `Codable`.
extension ReplicatedOutput where Self: Codable & FixedWidthInteger {
    public func encode(into bytes: inout [UInt8]) {
        withUnsafeBytes(of: littleEndian) { bytes.append(contentsOf: $0) }
    }
    public init(decoding bytes: ArraySlice<UInt8>) throws {
        guard bytes.count == MemoryLayout<Self>.size else {
            throw RaftError(.corrupt, "\(bytes.count) bytes are no \(Self.self)")
        }
        self.init(littleEndian: bytes.withUnsafeBytes { $0.loadUnaligned(as: Self.self) })
    }
}

/// A state machine that is `Codable` makes snapshots by itself, so its log stays short.
///
/// ```swift
/// struct Votes: StateMachine, Codable { var counts: [String: Int] = [:] … }
/// ```
///
/// A snapshot is in memory as a whole while it is written or restored: see "Memory for snapshots" in
/// `docs/operations/deploy.md`. A state that is too large for that writes its own, with ``snapshot()`` and
/// ``restore(_:through:)``. As with commands, add only optional properties.
///
/// A state that is or holds an object is encoded between two commands, which wait for it.
///
/// Each snapshot is decoded once before it is stored. If that fails, would split a mutable object into two, or the state has
/// more than 20,000 levels, there is no snapshot: the log is kept, and the node logs why.
///
/// A property that could be coded but is not refuses the start, unless it is ``Local``. See also ``localProperties()``.
extension StateMachine where Self: Codable & Sendable {
    public static var makesSnapshots: Bool { true }
    public mutating func snapshot() throws -> StateSnapshot {
        let encode: @Sendable () throws -> [UInt8]
        if TypeShape.isIndependentCopy(self) {
            encode = { [self] in try verifiedBytes(of: self) }
        } else {
            // Later commands would change the objects while another thread reads them.
            let result = Result { try encodedWithObjects(self) }
            encode = {
                let (bytes, shared) = try result.get()
                let restored = try read(Self.self, as: .state, from: bytes[...])
                if !shared.isEmpty { try SharedObjects.check(shared, restored: encodedWithObjects(restored).shared) }
                return bytes
            }
        }
        return StateSnapshot { sink in
            let bytes: [UInt8]
            do { bytes = try encode() } catch {
                throw RaftError(
                    .snapshotFailed,
                    "\(Self.self) could not be restored from its snapshot, so the log is kept: \(text(of: error))")
            }
            try sink(bytes[...])
        }
    }
    public mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        self = try read(Self.self, as: .state, from: try contents.all()[...])
    }

    /// Keeps the properties that the program has set and that decoding always gives the same other value, such as a listener
    /// that `CodingKeys` leaves out. The node logs a warning for each one about which that cannot be known. Only the
    /// machine's own properties are looked at, not those of the values in it.
    ///
    /// A `weak` property causes such a warning. Implement this method yourself in that case.
    public func localProperties() -> LocalProperties<Self> { LocalProperties(uncodedIn: self) }
}
