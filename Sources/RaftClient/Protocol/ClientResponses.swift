internal import CKeyValueProtos
internal import CProtobufC
internal import Raft
package import RaftKeyValueModel
package import RaftTransport

// The responses in Protos/client.proto. The server encodes them, the client decodes them. On the wire, revision 0 means
// nil, since the first entry of a log has index 1.

extension PutResult {
    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(24)
        bytes.put(plain: 1, revision)
        bytes.put(plain: 2, previousRevision ?? 0)
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        if let plain = bytes.withUnsafeBytes({ PutResult(plain: $0) }) {
            self = plain
            return
        }
        self = try ProtobufCodec.decode(bytes, unpack: raft__client__v1__put_response__unpack) { message in
            PutResult(
                revision: message.pointee.revision, previousRevision: optional(message.pointee.previous_revision))
        }
    }
}

extension PutResult {
    /// Decodes a result that is encoded exactly as protobuf-c does it. Returns nil for anything else.
    fileprivate init?(plain bytes: UnsafeRawBufferPointer) {
        var fields = PlainReader(bytes)
        self.init(revision: fields.number(1), previousRevision: optional(fields.number(2)))
        if !fields.isComplete { return nil }
    }
}

extension DeleteResult {
    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__DeleteResponse()
        raft__client__v1__delete_response__init(&message)
        message.revision = revision ?? 0
        message.previous_revision = previousRevision ?? 0
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, unpack: raft__client__v1__delete_response__unpack) { message in
            DeleteResult(
                revision: optional(message.pointee.revision),
                previousRevision: optional(message.pointee.previous_revision))
        }
    }
}

extension SwapResult {
    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__CompareAndSwapResponse()
        raft__client__v1__compare_and_swap_response__init(&message)
        message.swapped = isSwapped ? 1 : 0
        message.revision = revision ?? 0
        message.previous_revision = previousRevision ?? 0
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, unpack: raft__client__v1__compare_and_swap_response__unpack) { message in
            SwapResult(
                revision: message.pointee.swapped == 0 ? nil : message.pointee.revision,
                previousRevision: optional(message.pointee.previous_revision))
        }
    }
}

/// The response to a get; `found` is nil if the key is absent. The key itself is not part of the message.
package struct GetResponse: Hashable, Sendable {
    package var found: KeyValue?
    package init(found: KeyValue?) { self.found = found }

    package func encoded() -> [UInt8] {
        guard let found else { return [] }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(found.value.count + 56)
        bytes.put(plain: 1, 1)
        bytes.put(plain: 2, found.value)
        bytes.put(plain: 3, found.revision)
        bytes.put(plain: 4, found.created)
        bytes.put(plain: 5, found.version)
        bytes.put(plain: 6, found.lease ?? 0)
        return bytes
    }

    /// Decodes a response that is encoded exactly as protobuf-c does it. Returns nil for anything else.
    private init?(plain bytes: UnsafeRawBufferPointer, key: [UInt8]) {
        var fields = PlainReader(bytes)
        let isFound = fields.number(1) != 0
        let value = fields.bytes(2)
        let (revision, created, version) = (fields.number(3), fields.number(4), fields.number(5))
        let lease = optional(fields.number(6))
        guard fields.isComplete else { return nil }
        self.init(
            found: isFound
                ? KeyValue(
                    key: key, value: Array(value), revision: revision, created: created, version: version, lease: lease)
                : nil)
    }

    package init(decoding bytes: [UInt8], key: [UInt8]) throws(RPCStatus) {
        if let plain = bytes.withUnsafeBytes({ GetResponse(plain: $0, key: key) }) {
            self = plain
            return
        }
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__get_response__unpack
        ) { message in
            guard message.pointee.found != 0 else { return GetResponse(found: nil) }
            return GetResponse(
                found: KeyValue(
                    key: key, value: ProtobufCodec.bytes(message.pointee.value), revision: message.pointee.revision,
                    created: message.pointee.created_revision, version: message.pointee.version,
                    lease: optional(message.pointee.lease)))
        }
    }
}

extension KeyValuePage {
    package func encoded() -> [UInt8] {
        // For each entry, the arena needs one copy of its bytes, its struct and a pointer.
        let byteCount = entries.reduce(0) { $0 + $1.key.count + $1.value.count + 160 }
        let arena = MessageArena(budget: byteCount + 1024)
        var message = Raft__Client__V1__RangeResponse()
        raft__client__v1__range_response__init(&message)
        message.has_more = hasMore ? 1 : 0
        var fields: [Raft__Client__V1__RangeEntry] = []
        fields.reserveCapacity(entries.count)
        for entry in entries {
            var field = Raft__Client__V1__RangeEntry()
            raft__client__v1__range_entry__init(&field)
            field.key = arena.bytes(entry.key)
            field.value = arena.bytes(entry.value)
            field.revision = entry.revision
            field.created_revision = entry.created
            field.version = entry.version
            field.lease = entry.lease ?? 0
            fields.append(field)
        }
        message.n_entries = fields.count
        message.entries = arena.repeated(fields)
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__range_response__unpack
        ) { message in
            let fields = UnsafeBufferPointer(start: message.pointee.entries, count: message.pointee.n_entries)
            return KeyValuePage(
                entries: fields.compactMap { field in
                    field.map {
                        KeyValue(
                            key: ProtobufCodec.bytes($0.pointee.key), value: ProtobufCodec.bytes($0.pointee.value),
                            revision: $0.pointee.revision, created: $0.pointee.created_revision,
                            version: $0.pointee.version, lease: optional($0.pointee.lease))
                    }
                },
                hasMore: message.pointee.has_more != 0)
        }
    }
}

private func optional(_ wire: UInt64) -> UInt64? { wire == 0 ? nil : wire }
