internal import CKeyValueProtos
internal import CProtobufC
public import Raft
internal import RaftKeyValueModel

extension KeyValueCommand: ReplicatedCommand {
    /// Encodes the command as `raft.storage.KeyValueCommand` (Protos/storage.proto).
    public func encode(into bytes: inout [UInt8]) { StoreCommand(self).encode(into: &bytes) }

    /// False only for a transaction with more operations than allowed, which no replica could decode.
    public var isCertainlyDecodable: Bool {
        guard case .transaction = self else { return true }
        return StoreCommand(self).isCertainlyDecodable
    }

    /// Decodes a command.
    ///
    /// - Throws: `RaftError.Code.corrupt` if the bytes are not a command, or contain anything that this version does
    ///   not know.
    public init(decoding bytes: ArraySlice<UInt8>) throws {
        self.init(try StoreCommand(decoding: bytes, isInner: false))
    }
}

/// A command as the store takes it from the log.
enum LoggedCommand: ReplicatedCommand {
    /// A put that is encoded exactly as protobuf-c does it. The ranges count from the first of the bytes.
    case put(ArraySlice<UInt8>, key: Range<Int>, value: Range<Int>)
    indirect case other(StoreCommand)

    init(decoding bytes: ArraySlice<UInt8>) throws {
        let put = bytes.withUnsafeBytes { raw -> (key: Range<Int>, value: Range<Int>)? in
            var fields = PlainReader(raw)
            guard fields.number(1) == StoreCommand.Kind.put.rawValue else { return nil }
            let (key, value) = (Bytes(fields.bytes(2)), fields.bytes(3))
            guard fields.isComplete, let start = key.baseAddress.map({ $0 - raw.baseAddress! }) else { return nil }
            return (start..<start + key.count, raw.count - value.count..<raw.count)
        }
        self =
            if let put { .put(bytes, key: put.key, value: put.value) } else {
                .other(try StoreCommand(decoding: bytes, isInner: false))
            }
    }

    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .put(let encoded, _, _): bytes += encoded
        case .other(let command): command.encode(into: &bytes)
        }
    }
}

extension StoreCommand {
    /// The key that an encoded command probably replaces, if that is quick to find. Empty otherwise.
    static func likelyKey(in bytes: Bytes, isInner: Bool = false) -> Bytes {
        var fields = PlainReader(bytes)
        let (kind, key) = (fields.number(1), fields.bytes(2))
        return kind == Kind.request.rawValue && !isInner
            ? likelyKey(in: Bytes(fields.bytes(3)), isInner: true) : Bytes(key)
    }

    /// The bytes of ``put(key:value:)``.
    package static func encodedPut(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) -> [UInt8] {
        var writer = WireWriter(capacity: key.count + value.count + 16)
        writePut(key: key, value: value, to: &writer)
        return writer.bytes
    }

    package static func writePut(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, to writer: inout WireWriter
    ) {
        writer.put(1, Kind.put.rawValue)
        if !key.isEmpty { writer.put(element: 2, key) }
        if !value.isEmpty { writer.put(element: 3, value) }
    }

    /// The kinds in Protos/storage.proto.
    fileprivate enum Kind: UInt64 {
        case put = 1
        case delete, compareAndSwap, transaction, compact, grant, revoke, setQuota
        case request, changeAccess, raiseRevision, checkpointLeases
        case refuse = 115
    }

    fileprivate func encode(into bytes: inout [UInt8]) {
        var writer = WireWriter()
        swap(&writer.bytes, &bytes)
        defer { swap(&writer.bytes, &bytes) }
        func write(_ kind: Kind, key: [UInt8] = [], _ value: [UInt8], as field: UInt32 = 3) {
            writer.reserve(writer.bytes.count + key.count + value.count + 16)
            writer.put(1, kind.rawValue)
            writer.put(2, key)
            writer.put(field, value)
        }
        func write(_ kind: Kind, number: UInt64, as field: UInt32) {
            writer.put(1, kind.rawValue)
            writer.put(field, number)
        }
        switch self {
        case .put(let key, let value): write(.put, key: key, value)
        case .delete(let key): write(.delete, key: key, [])
        case .compareAndSwap(let key, let expectation, let value):
            write(.compareAndSwap, key: key, value)
            switch expectation {
            case .value(let expected): writer.put(element: 4, expected)
            case .revision(let revision): writer.put(element: 5, revision)
            case .absent: writer.put(6, true)
            }
        case .transaction(let transaction):
            var packed: [UInt8] = []
            transaction.encode(into: &packed)
            write(.transaction, packed, as: 7)
        case .compact(let revision): write(.compact, number: revision, as: 8)
        case .grant(let milliseconds, let id):
            write(.grant, number: milliseconds, as: 9)
            writer.put(10, id ?? 0)
        case .revoke(let lease): write(.revoke, number: lease, as: 10)
        case .setQuota(let quota):
            write(.setQuota, number: quota.member, as: 11)
            writer.put(12, quota.byteCount)
            writer.put(13, quota.historyBytes)
        case .request(let caller, let command):
            var inner: [UInt8] = []
            command.encode(into: &inner)
            write(.request, key: caller.bytes, inner)
        case .changeAccess(let change): write(.changeAccess, change.encoded())
        case .raiseRevision(let revision): write(.raiseRevision, number: revision, as: 8)
        case .checkpointLeases(let checkpoint): write(.checkpointLeases, checkpoint.encoded())
        case .refuse(let reason): write(.refuse, Array(reason.utf8))
        }
    }

    fileprivate var isCertainlyDecodable: Bool {
        switch self {
        case .request(_, let inner): inner.isCertainlyDecodable
        case .transaction(let transaction):
            transaction.nested?.isWithinLimits
                ?? (max(transaction.comparisons.count, transaction.then.count, transaction.otherwise.count)
                    <= KeyValueTransaction.maximumCount)
        case .put, .delete, .compareAndSwap, .compact, .grant, .revoke, .setQuota, .changeAccess, .raiseRevision,
            .checkpointLeases, .refuse:
            true
        }
    }

    /// Decodes the frequent kinds, and those that are valid only if encoded exactly as above. Nil for anything else.
    private static func plain(_ bytes: ArraySlice<UInt8>, isInner: Bool) throws -> StoreCommand? {
        try bytes.withUnsafeBytes { raw -> StoreCommand? in
            var fields = PlainReader(raw)
            guard let kind = Kind(rawValue: fields.number(1)) else { return nil }
            let key = kind == .put || kind == .request ? fields.bytes(2) : UnsafeBufferPointer(start: nil, count: 0)
            if kind == .raiseRevision {
                let revision = fields.number(8)
                return fields.isComplete ? .raiseRevision(revision) : nil
            }
            let value = bytes.suffix(fields.bytes(kind == .transaction ? 7 : 3).count)
            guard fields.isComplete else { return nil }
            switch kind {
            case .put: return .put(key: Array(key), value: Array(value))
            case .transaction: return .transaction(try KeyValueTransaction(decoding: value))
            case .request:
                guard !isInner, key.count <= 63 else { return nil }
                return .request(Caller(key), try StoreCommand(decoding: value, isInner: true))
            case .changeAccess: return .changeAccess(try AccessChange(decoding: value))
            case .checkpointLeases: return .checkpointLeases(try LeaseCheckpoint(decoding: value))
            case .refuse: return .refuse(String(decoding: value, as: UTF8.self))
            case .delete, .compareAndSwap, .compact, .grant, .revoke, .setQuota, .raiseRevision: return nil
            }
        }
    }

    /// - Parameter isInner: whether the command is inside a request, which cannot hold another one.
    fileprivate init(decoding bytes: ArraySlice<UInt8>, isInner: Bool) throws {
        if let command = try Self.plain(bytes, isInner: isInner) {
            self = command
            return
        }
        // Enough memory to unpack any valid command: the message and a copy of its fields, each rounded up. It is on
        // the stack unless the command is large.
        let byteCount = MemoryLayout<Raft__Storage__V1__KeyValueCommand>.size + bytes.count + 384
        var command: Result<StoreCommand, any Error>?
        Arena.with(budget: byteCount & ~15) { arena in
            var allocator = ProtobufCAllocator(alloc: Arena.callback, free: { _, _ in }, allocator_data: arena)
            let message = bytes.withUnsafeBufferPointer {
                raft__storage__v1__key_value_command__unpack(&allocator, $0.count, $0.baseAddress)
            }
            if let message { command = Result { try StoreCommand(message.pointee) } }
        }
        guard let command else {
            throw RaftError(.corrupt, "log entry of \(bytes.count) bytes is not a key-value command")
        }
        self = try command.get()
    }

    private init(_ message: Raft__Storage__V1__KeyValueCommand) throws {
        guard message.base.n_unknown_fields == 0 else {
            throw RaftError(
                .corrupt,
                "a key-value command has \(message.base.n_unknown_fields) fields that this version does not know; run the version that wrote it, or a later one"
            )
        }
        let expectation = message.expectation_case
        let hasNoExpectation = expectation == RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION__NOT_SET
        let (key, value) = ([UInt8](message.key), [UInt8](message.value))
        // Fields that are valid for one kind only. A bit set, not an array, to avoid an allocation for every command.
        let (transaction, compaction, grant, revocation, quota) = (1, 2, 4, 8, 16)
        let others =
            (message.transaction.len > 0 ? transaction : 0) | (message.compact_through > 0 ? compaction : 0)
            | (message.lease_milliseconds > 0 ? grant : 0) | (message.lease > 0 ? revocation : 0)
            | (message.quota_member | message.quota_bytes | message.quota_history_bytes > 0 ? quota : 0)
        func isOnly(_ field: Int) -> Bool { hasNoExpectation && key.isEmpty && value.isEmpty && others & ~field == 0 }
        switch Kind(rawValue: UInt64(message.kind.rawValue)) {
        case .grant? where isOnly(grant | revocation):
            self = .grant(milliseconds: message.lease_milliseconds, id: message.lease == 0 ? nil : message.lease)
        case .revoke? where isOnly(revocation): self = .revoke(lease: message.lease)
        case .transaction? where isOnly(transaction):
            self = .transaction(try KeyValueTransaction(decoding: [UInt8](message.transaction)[...]))
        case .compact? where isOnly(compaction): self = .compact(through: message.compact_through)
        case .setQuota? where isOnly(quota):
            self = .setQuota(
                MemberQuota(
                    member: message.quota_member, byteCount: message.quota_bytes,
                    historyBytes: message.quota_history_bytes))
        case .put? where others == 0 && hasNoExpectation: self = .put(key: key, value: value)
        case .delete? where others == 0 && hasNoExpectation && value.isEmpty: self = .delete(key: key)
        case .compareAndSwap? where others == 0:
            switch expectation {
            case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION_EXPECTED_VALUE:
                self = .compareAndSwap(key: key, expectation: .value([UInt8](message.expected_value)), value: value)
            case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION_EXPECTED_REVISION:
                self = .compareAndSwap(key: key, expectation: .revision(message.expected_revision), value: value)
            case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION_EXPECTED_ABSENT where message.expected_absent != 0:
                self = .compareAndSwap(key: key, expectation: .absent, value: value)
            default:
                throw RaftError(.corrupt, "compare-and-swap command without an expectation")
            }
        default:
            throw RaftError(
                .corrupt,
                "a key-value command of kind \(message.kind.rawValue) has fields that do not belong to that kind")
        }
    }
}

extension [UInt8] {
    fileprivate init(_ data: ProtobufCBinaryData) {
        self.init(UnsafeBufferPointer(start: data.data, count: data.len))
    }
}
