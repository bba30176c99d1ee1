package import Raft

/// The magic prefix of an application's commands and outputs; never the start of valid CBOR.
enum Envelope {
    static let mark: [UInt8] = [0xFE, 0x52, 0x41, 0xFE]
    enum Kind: UInt8 {
        case command = 1
        case upkeep = 2
        case repair = 16
        case messages = 17
        case effects = 18
    }

    /// Added to the kind of an entry that has a seed.
    static let seedFlag: UInt8 = 0x80
    static let seedSize = 16

    /// Returns the kind and a reader of what follows it and the seed; nil for bytes without the mark.
    static func open(_ bytes: ArraySlice<UInt8>) throws -> (Kind, ByteReader)? {
        guard bytes.starts(with: mark) else { return nil }
        var rest = ByteReader(bytes.dropFirst(mark.count), of: "entry of an application")
        let number = try rest.take(UInt8.self)
        guard let kind = Kind(rawValue: number & ~seedFlag) else {
            throw RaftError(.corrupt, "kind \(number) of an application's entries needs a later release")
        }
        if number & seedFlag != 0 { _ = try rest.take(count: seedSize) }
        return (kind, rest)
    }

    /// Nil for an entry that was written below cluster version 8, and for one that is cut short.
    static func seed(of bytes: ArraySlice<UInt8>) -> SecretKey? {
        let kindAt = bytes.startIndex + mark.count
        guard kindAt + seedSize < bytes.endIndex, bytes[kindAt] & seedFlag != 0, bytes.has(prefix: mark) else {
            return nil
        }
        return SecretKey(
            low: bytes.littleEndian(UInt64.self, at: kindAt + 1), high: bytes.littleEndian(UInt64.self, at: kindAt + 9))
    }

    /// Appends a valid entry with this seed. One without an envelope has no place for it, and a record runs no code that needs it.
    static func append(_ entry: ArraySlice<UInt8>, to payload: inout [UInt8], seed: @autoclosure () -> SecretKey) {
        let kindAt = entry.startIndex + mark.count
        guard entry.has(prefix: mark), kindAt < entry.endIndex, entry[kindAt] != Kind.effects.rawValue else {
            payload += entry
            return
        }
        let seed = seed()
        payload += mark
        payload.append(entry[kindAt] | seedFlag)
        payload.put(seed.low)
        payload.put(seed.high)
        payload += entry[kindAt...].dropFirst(entry[kindAt] & seedFlag == 0 ? 1 : 1 + seedSize)
    }

    static func begin(_ kind: Kind, in bytes: inout [UInt8]) {
        bytes += mark
        bytes.append(kind.rawValue)
    }

    /// Writes what stands before a command of the program.
    static func beginCommand(at time: LeaderTime, of caller: String?, in bytes: inout [UInt8]) {
        begin(.command, in: &bytes)
        bytes.put(time.nanoseconds)
        put(caller: caller, into: &bytes)
    }

    /// Writes what stands before its output.
    static func beginOutput(for caller: String?, in bytes: inout [UInt8]) {
        begin(.command, in: &bytes)
        put(caller: caller, into: &bytes)
    }

    /// What the program has returned, without what ``beginOutput(for:in:)`` has written.
    static func value(ofOutput bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        let callerOffset = 7
        guard bytes.count >= callerOffset, bytes[0] == 0xFE else { return bytes }
        let callerCount = Int(bytes.loadUnaligned(fromByteOffset: callerOffset - 2, as: UInt16.self).littleEndian)
        let start = callerOffset + callerCount
        return start <= bytes.count ? UnsafeRawBufferPointer(rebasing: bytes[start...]) : bytes
    }

    static var foreignSession: RaftError { RaftError(.notAuthorized, "the session belongs to another caller") }

    static func put(caller: String?, into bytes: inout [UInt8]) {
        var text = caller ?? ""
        text.withUTF8 { utf8 in
            let count = UInt16(clamping: utf8.count)
            bytes.put(count)
            bytes += utf8.extracting(..<Int(count))
        }
    }

    static func caller(from rest: inout ByteReader) throws -> String? {
        let text = try rest.take(count: Int(rest.take(UInt16.self)))
        return text.isEmpty ? nil : String(decoding: text, as: UTF8.self)
    }

    /// Replaces the time of the valid command at this place of the payload.
    static func setTime(_ time: LeaderTime, in payload: inout [UInt8], at command: Range<Int>) {
        guard payload[command].has(prefix: mark) else { return }
        let kindAt = command.lowerBound + mark.count
        let place = kindAt + 1 + (payload[kindAt] & seedFlag == 0 ? 0 : seedSize)
        withUnsafeBytes(of: time.nanoseconds.littleEndian) {
            payload.replaceSubrange(place..<place + $0.count, with: $0)
        }
    }
}

/// An entry of a ``HostedApplication``.
///
/// Times are nanoseconds since 1970. An entry without the prefix dates from when the program was a plain state machine.
///
///     command   FE 52 41 FE · u8 1 · i64 time · u16 length and text of the caller · the command
///     upkeep    FE 52 41 FE · u8 2 · i64 time · u64 index and u32 number of each effect that is done; in
///               earlier entries, an `EffectNote` may follow each
///     repair    FE 52 41 FE · u8 16 · i64 time · CBOR of an `AgendaRepair`
///     messages  FE 52 41 FE · u8 17 · i64 time · a `DeliveryEntry`
///     effects   FE 52 41 FE · u8 18 · i64 time · an `EffectRecord.Part`
///
/// From cluster version 8 on, the leader adds 128 to each kind but the last, and puts a seed of 16 bytes before the time.
package struct HostedCommand<Command: ReplicatedCommand>: ReplicatedCommand {
    enum Content {
        /// As the state machine wrote it before it became an application.
        case bare(Command)
        case command(Command, LeaderTime, caller: String?)
        /// Fires the timers that are due, and forgets effects.
        case upkeep(LeaderTime, done: [EffectID])
        case repair(LeaderTime, AgendaRepair)
        case messages(LeaderTime, DeliveryEntry)
        case effects(LeaderTime, EffectRecord.Part)
    }

    let content: Content
    /// Nil until the entry is in the log: see ``EntrySeeder``.
    let seed: SecretKey?
    package let requiredVersion: UInt32

    init(_ content: Content, seed: SecretKey? = nil, requiredVersion: UInt32) {
        self.content = content
        self.seed = seed
        self.requiredVersion = requiredVersion
    }

    package var isCertainlyDecodable: Bool {
        switch content {
        case .bare(let command), .command(let command, _, _): command.isCertainlyDecodable
        case .upkeep, .repair, .messages, .effects: true
        }
    }

    package func encode(into bytes: inout [UInt8]) {
        guard let seed else { return encodeContent(into: &bytes) }
        var entry: [UInt8] = []
        encodeContent(into: &entry)
        Envelope.append(entry[...], to: &bytes, seed: seed)
    }

    private func encodeContent(into bytes: inout [UInt8]) {
        switch content {
        case .bare(let command): command.encode(into: &bytes)
        case .command(let command, let time, let caller):
            Envelope.beginCommand(at: time, of: caller, in: &bytes)
            command.encode(into: &bytes)
        case .repair(let time, let repair):
            Envelope.begin(.repair, in: &bytes)
            bytes.put(time.nanoseconds)
            repair.encode(into: &bytes)
        case .messages(let time, let entry):
            Envelope.begin(.messages, in: &bytes)
            bytes.put(time.nanoseconds)
            entry.encode(into: &bytes)
        case .effects(let time, let part):
            Envelope.begin(.effects, in: &bytes)
            bytes.put(time.nanoseconds)
            part.encode(into: &bytes)
        case .upkeep(let time, let done):
            Envelope.begin(.upkeep, in: &bytes)
            bytes.put(time.nanoseconds)
            for id in done { bytes.put(id) }
        }
    }

    package init(decoding bytes: ArraySlice<UInt8>) throws {
        requiredVersion = 0
        seed = Envelope.seed(of: bytes)
        guard case (let kind, var rest)? = try Envelope.open(bytes) else {
            content = .bare(try Command(decoding: bytes))
            return
        }
        let time = LeaderTime(nanoseconds: try rest.take(Int64.self))
        switch kind {
        case .command:
            guard let front = CommandFront(of: bytes) else {
                throw RaftError(.corrupt, "entry of an application: its \(bytes.count) bytes end within the caller")
            }
            content = .command(try Command(decoding: bytes[front.end...]), time, caller: front.caller)
        case .repair: content = .repair(time, try AgendaRepair(decoding: rest.rest))
        case .messages: content = .messages(time, try DeliveryEntry(decoding: rest.rest))
        case .effects: content = .effects(time, try EffectRecord.Part(from: &rest))
        case .upkeep:
            var done: [EffectID] = []
            while !rest.rest.isEmpty { done.append(try rest.takeEffectID()) }
            content = .upkeep(time, done: done)
        }
    }
}
