internal import CKeyValueProtos
internal import CProtobufC
package import Raft
package import RaftKeyValueModel
package import RaftTransport

// The responses in Protos/client.proto. The server encodes them, the client decodes them. On the wire, revision 0 means
// nil, since the first entry of a log has index 1.

extension PutResult {
    package func encoded() -> [UInt8] {
        var writer = WireWriter(capacity: 24)
        write(to: &writer)
        return writer.bytes
    }

    package func write(to writer: inout WireWriter) {
        writer.put(1, revision)
        writer.put(2, previousRevision ?? 0)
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
        var writer = WireWriter(capacity: 24)
        writer.put(1, revision ?? 0)
        writer.put(2, previousRevision ?? 0)
        return writer.bytes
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
        var writer = WireWriter(capacity: 24)
        writer.put(1, isSwapped)
        writer.put(2, revision ?? 0)
        writer.put(3, previousRevision ?? 0)
        return writer.bytes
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
        var writer = WireWriter(capacity: found.value.count + 56)
        writer.put(1, true)
        writer.put(stateOf: found)
        return writer.bytes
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
        var writer = WireWriter(capacity: entries.reduce(2) { $0 + $1.key.count + $1.value.count + 56 })
        for entry in entries {
            writer.put(message: 1) {
                $0.put(1, entry.key)
                $0.put(stateOf: entry)
            }
        }
        writer.put(2, hasMore)
        return writer.bytes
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

extension WireWriter {
    /// The fields that `GetResponse` and `RangeEntry` share.
    fileprivate mutating func put(stateOf entry: KeyValue) {
        put(2, entry.value)
        put(3, entry.revision)
        put(4, entry.created)
        put(5, entry.version)
        put(6, entry.lease ?? 0)
    }
}
