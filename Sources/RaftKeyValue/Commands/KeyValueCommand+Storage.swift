internal import CKeyValueProtos
internal import CProtobufC
public import Raft
internal import RaftKeyValueModel

extension KeyValueCommand: ReplicatedCommand {
    /// Encodes the command as `raft.storage.KeyValueCommand` (Protos/storage.proto).
    public func encode(into bytes: inout [UInt8]) {
        if case .put(let key, let value) = self {
            bytes.reserveCapacity(bytes.count + key.count + value.count + 16)
            bytes.put(plain: 1, Self.putKind)
            bytes.put(plain: 2, key)
            return bytes.put(plain: 3, value)
        }
        var message = Raft__Storage__V1__KeyValueCommand()
        raft__storage__v1__key_value_command__init(&message)
        switch self {
        case .put: break  // above
        case .delete(let key):
            message.kind = RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_DELETE
            key.withBinaryData { key in
                message.key = key
                Self.pack(&message, into: &bytes)
            }
        case .transaction(let transaction):
            if let serverCommand { return serverCommand.encode(into: &bytes) }
            if let quota = transaction.quota {
                message.kind = RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_QUOTA
                message.quota_member = quota.member
                message.quota_bytes = quota.byteCount
                message.quota_history_bytes = quota.historyBytes
                return Self.pack(&message, into: &bytes)
            }
            var packed: [UInt8] = []
            transaction.encode(into: &packed)
            bytes.reserveCapacity(bytes.count + packed.count + 8)
            bytes.put(plain: 1, Self.transactionKind)
            bytes.put(plain: 7, packed)
        case .compact(let revision):
            message.kind = RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_COMPACT
            message.compact_through = revision
            Self.pack(&message, into: &bytes)
        case .grant(let milliseconds):
            message.kind = RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_GRANT
            message.lease_milliseconds = milliseconds
            Self.pack(&message, into: &bytes)
        case .revoke(let lease):
            message.kind = RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_REVOKE
            message.lease = lease
            Self.pack(&message, into: &bytes)
        case .compareAndSwap(let key, let expectation, let value):
            message.kind = RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_COMPARE_AND_SWAP
            key.withBinaryData { key in
                value.withBinaryData { value in
                    message.key = key
                    message.value = value
                    switch expectation {
                    case .value(let expected):
                        message.expectation_case =
                            RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION_EXPECTED_VALUE
                        expected.withBinaryData { expected in
                            message.expected_value = expected
                            Self.pack(&message, into: &bytes)
                        }
                    case .revision(let revision):
                        message.expectation_case =
                            RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION_EXPECTED_REVISION
                        message.expected_revision = revision
                        Self.pack(&message, into: &bytes)
                    case .absent:
                        message.expectation_case =
                            RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION_EXPECTED_ABSENT
                        message.expected_absent = 1
                        Self.pack(&message, into: &bytes)
                    }
                }
            }
        }
    }

    /// False only for a transaction with more operations than allowed, which no replica could decode.
    public var isCertainlyDecodable: Bool {
        guard case .transaction(let transaction) = self else { return true }
        if case .request(_, let inner)? = serverCommand { return inner.isCertainlyDecodable }
        if let nested = transaction.nested { return nested.isWithinLimits }
        return [transaction.comparisons.count, transaction.then.count, transaction.otherwise.count].allSatisfy {
            $0 <= KeyValueTransaction.maximumCount
        }
    }

    private static let putKind = UInt64(RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_PUT.rawValue)
    private static let transactionKind = UInt64(RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_TRANSACTION.rawValue)

    /// Returns the size of the transaction at the end of a command that is encoded exactly as protobuf-c does it; nil for
    /// anything else.
    private static func transactionBytes(_ bytes: UnsafeRawBufferPointer) -> Int? {
        var fields = PlainReader(bytes)
        guard fields.number(1) == transactionKind else { return nil }
        let count = fields.bytes(7).count
        return fields.isComplete ? count : nil
    }

    /// Decodes a put that is encoded exactly as protobuf-c does it. Returns nil for anything else.
    private static func put(_ bytes: UnsafeRawBufferPointer) -> KeyValueCommand? {
        var fields = PlainReader(bytes)
        guard fields.number(1) == putKind else { return nil }
        let (key, value) = (fields.bytes(2), fields.bytes(3))
        return fields.isComplete ? .put(key: Array(key), value: Array(value)) : nil
    }

    private static func pack(_ message: inout Raft__Storage__V1__KeyValueCommand, into bytes: inout [UInt8]) {
        let size = raft__storage__v1__key_value_command__get_packed_size(&message)
        withUnsafeTemporaryAllocation(byteCount: max(size, 1), alignment: 1) { buffer in
            let written = raft__storage__v1__key_value_command__pack(
                &message, buffer.baseAddress!.assumingMemoryBound(to: UInt8.self))
            bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: buffer.prefix(written)))
        }
    }

    /// Decodes a command.
    ///
    /// - Throws: `RaftError.Code.corrupt` if the bytes are not a command, or contain anything that this version does
    ///   not know.
    public init(decoding bytes: ArraySlice<UInt8>) throws {
        self = try bytes.withUnsafeBytes { Self.put($0) } ?? Self(decoding: bytes, isInner: false)
    }

    /// - Parameter isInner: whether the command is inside a ``ServerCommand/request(_:_:)``.
    init(decoding bytes: ArraySlice<UInt8>, isInner: Bool) throws {
        if isInner, let put = bytes.withUnsafeBytes({ Self.put($0) }) {
            self = put
            return
        }
        if let count = bytes.withUnsafeBytes({ Self.transactionBytes($0) }) {
            self = .transaction(try KeyValueTransaction(decoding: bytes.suffix(count)))
            return
        }
        if let command = try ServerCommand(decoding: bytes, isInner: isInner) {
            self.init(command)
            return
        }
        // Enough memory to unpack any valid command: the message and a copy of its fields, each rounded up. It is on
        // the stack unless the command is large.
        let byteCount = MemoryLayout<Raft__Storage__V1__KeyValueCommand>.size + bytes.count + 384
        self = try UnpackArena.withAllocator(byteCount: byteCount) { allocator in
            let unpacked = bytes.withUnsafeBytes { raw in
                raft__storage__v1__key_value_command__unpack(
                    allocator, raw.count, raw.baseAddress?.assumingMemoryBound(to: UInt8.self))
            }
            // No need to free the message: all of it is in the arena.
            guard let message = unpacked?.pointee else {
                throw RaftError(.corrupt, "log entry of \(bytes.count) bytes is not a key-value command")
            }
            return try KeyValueCommand(message)
        }
    }

    private init(_ message: Raft__Storage__V1__KeyValueCommand) throws {
        guard message.base.n_unknown_fields == 0 else {
            throw RaftError(
                .corrupt,
                "a key-value command has \(message.base.n_unknown_fields) fields that this version does not know; run the version that wrote it, or a later one"
            )
        }
        let expectation = message.expectation_case
        let isBare =
            expectation == RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION__NOT_SET && message.key.len == 0
            && message.value.len == 0
        // Fields that are valid for one kind only. A bit set, not an array, to avoid an allocation for every command.
        let (transaction, compaction, grant, revocation, quota) = (1, 2, 4, 8, 16)
        let others =
            (message.transaction.len > 0 ? transaction : 0) | (message.compact_through > 0 ? compaction : 0)
            | (message.lease_milliseconds > 0 ? grant : 0) | (message.lease > 0 ? revocation : 0)
            | (message.quota_member | message.quota_bytes | message.quota_history_bytes > 0 ? quota : 0)
        func isOnly(_ field: Int) -> Bool { isBare && others & ~field == 0 }
        switch message.kind {
        case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_GRANT where isOnly(grant):
            self = .grant(milliseconds: message.lease_milliseconds)
            return
        case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_REVOKE where isOnly(revocation):
            self = .revoke(lease: message.lease)
            return
        case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_TRANSACTION where isOnly(transaction):
            let bytes = UnsafeBufferPointer(start: message.transaction.data, count: message.transaction.len)
            self = .transaction(try KeyValueTransaction(decoding: Array(bytes)[...]))
            return
        case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_COMPACT where isOnly(compaction):
            self = .compact(through: message.compact_through)
            return
        case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_QUOTA where isOnly(quota):
            self = .setting(
                MemberQuota(
                    member: message.quota_member, byteCount: message.quota_bytes,
                    historyBytes: message.quota_history_bytes))
            return
        default: break
        }
        let key = [UInt8](message.key)
        let value = [UInt8](message.value)
        guard others == 0 else {
            throw RaftError(
                .corrupt,
                "a key-value command of kind \(message.kind.rawValue) has fields that do not belong to that kind")
        }
        switch message.kind {
        case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_PUT
        where expectation == RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION__NOT_SET:
            self = .put(key: key, value: value)
        case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_DELETE
        where expectation == RAFT__STORAGE__V1__KEY_VALUE_COMMAND__EXPECTATION__NOT_SET && value.isEmpty:
            self = .delete(key: key)
        case RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_COMPARE_AND_SWAP:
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

    /// Calls `body` with the bytes as a protobuf-c field, without a copy. protobuf-c only reads them while packing.
    fileprivate func withBinaryData<Result>(_ body: (ProtobufCBinaryData) -> Result) -> Result {
        withUnsafeBufferPointer { buffer in
            body(ProtobufCBinaryData(len: buffer.count, data: UnsafeMutablePointer(mutating: buffer.baseAddress)))
        }
    }
}
