internal import CKeyValueProtos
internal import CProtobufC
package import Raft
internal import RaftKeyValueModel
internal import RaftProtocol
package import RaftTransport

// The requests in Protos/client.proto. The client encodes them, the server decodes them.

package struct PutRequest: Hashable, Sendable {
    package var key: [UInt8]
    package var value: [UInt8]
    /// The session and sequence number of the command; nil for a command without a session.
    package var session: SessionRequest?
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(
        key: [UInt8], value: [UInt8], session: SessionRequest? = nil, forwards: Bool = false
    ) {
        self.forwards = forwards
        self.session = session
        self.key = key
        self.value = value
    }

    package func encoded() -> [UInt8] {
        var writer = WireWriter(capacity: key.count + value.count + (session == nil ? 16 : 56))
        writer.put(1, key)
        writer.put(2, value)
        writer.put(10, session)
        writer.put(11, forwards)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        if let plain = bytes.withUnsafeBytes({ PutRequest(plain: $0) }) {
            self = plain
            return
        }
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__put_request__unpack
        ) { message in
            PutRequest(
                key: ProtobufCodec.bytes(message.pointee.key), value: ProtobufCodec.bytes(message.pointee.value),
                session: SessionRequest(message.pointee.session),
                forwards: message.pointee.forward != 0)
        }
    }
}

extension PutRequest {
    /// The fields of a request, which borrow its bytes.
    package struct Fields {
        package let key: UnsafeRawBufferPointer
        package let value: UnsafeRawBufferPointer
        package let session: SessionRequest?
        package let forwards: Bool
    }

    /// Finds the fields of a request that is encoded exactly as protobuf-c does it. Returns nil for anything else.
    package static func fields(ofPlain bytes: UnsafeRawBufferPointer) -> Fields? {
        var reader = PlainReader(bytes)
        let key = UnsafeRawBufferPointer(reader.bytes(1))
        let value = UnsafeRawBufferPointer(reader.bytes(2))
        let numbers = UnsafeRawBufferPointer(reader.bytes(10))
        let forwards = reader.number(11) != 0
        guard reader.isComplete else { return nil }
        // An empty session has an address, and a missing one has none.
        guard numbers.baseAddress != nil else {
            return Fields(key: key, value: value, session: nil, forwards: forwards)
        }
        guard let session = session(ofPlain: numbers) else { return nil }
        return Fields(key: key, value: value, session: session, forwards: forwards)
    }

    private static func session(ofPlain bytes: UnsafeRawBufferPointer) -> SessionRequest? {
        var reader = PlainReader(bytes)
        let id = reader.number(1)
        let sequence = reader.number(2)
        let lowestUnanswered = reader.number(3)
        guard reader.isComplete, id != 0, sequence != 0 else { return nil }
        return SessionRequest(session: SessionID(id), sequence: sequence, lowestUnanswered: lowestUnanswered)
    }

    fileprivate init?(plain bytes: UnsafeRawBufferPointer) {
        guard let put = Self.fields(ofPlain: bytes) else { return nil }
        self.init(key: Array(put.key), value: Array(put.value), session: put.session, forwards: put.forwards)
    }
}

package struct DeleteRequest: Hashable, Sendable {
    package var key: [UInt8]
    /// The session and sequence number of the command; nil for a command without a session.
    package var session: SessionRequest?
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(
        key: [UInt8], session: SessionRequest? = nil, forwards: Bool = false
    ) {
        self.forwards = forwards
        self.key = key
        self.session = session
    }

    package func encoded() -> [UInt8] {
        var writer = WireWriter(capacity: key.count + 48)
        writer.put(1, key)
        writer.put(10, session)
        writer.put(11, forwards)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__delete_request__unpack
        ) { message in
            DeleteRequest(
                key: ProtobufCodec.bytes(message.pointee.key), session: SessionRequest(message.pointee.session),
                forwards: message.pointee.forward != 0)
        }
    }
}

package struct CompareAndSwapRequest: Hashable, Sendable {
    package var key: [UInt8]
    package var expectation: KeyExpectation
    package var value: [UInt8]
    /// The session and sequence number of the command; nil for a command without a session.
    package var session: SessionRequest?
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(
        key: [UInt8], expectation: KeyExpectation, value: [UInt8], session: SessionRequest? = nil,
        forwards: Bool = false
    ) {
        self.forwards = forwards
        self.session = session
        self.key = key
        self.expectation = expectation
        self.value = value
    }

    package func encoded() -> [UInt8] {
        var writer = WireWriter(capacity: key.count + value.count + 64)
        writer.put(1, key)
        writer.put(2, value)
        switch expectation {
        case .value(let expected): writer.put(element: 3, expected)
        case .revision(let revision): writer.put(element: 4, revision)
        case .absent: writer.put(5, true)
        }
        writer.put(10, session)
        writer.put(11, forwards)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__compare_and_swap_request__unpack
        ) { message throws(RPCStatus) in
            let expectation: KeyExpectation
            switch message.pointee.expectation_case {
            case RAFT__CLIENT__V1__COMPARE_AND_SWAP_REQUEST__EXPECTATION_EXPECTED_VALUE:
                expectation = .value(ProtobufCodec.bytes(message.pointee.expected_value))
            case RAFT__CLIENT__V1__COMPARE_AND_SWAP_REQUEST__EXPECTATION_EXPECTED_REVISION:
                expectation = .revision(message.pointee.expected_revision)
            case RAFT__CLIENT__V1__COMPARE_AND_SWAP_REQUEST__EXPECTATION_EXPECTED_ABSENT
            where message.pointee.expected_absent != 0:
                expectation = .absent
            default:
                throw RPCStatus(
                    .invalidArgument, "compare-and-swap without an expectation; send a value, a revision or absence")
            }
            return CompareAndSwapRequest(
                key: ProtobufCodec.bytes(message.pointee.key), expectation: expectation,
                value: ProtobufCodec.bytes(message.pointee.value), session: SessionRequest(message.pointee.session),
                forwards: message.pointee.forward != 0)
        }
    }
}

package struct GetRequest: Hashable, Sendable {
    package var key: [UInt8]
    package var consistency: Consistency
    package init(key: [UInt8], consistency: Consistency) {
        self.key = key
        self.consistency = consistency
    }

    package func encoded() -> [UInt8] {
        var writer = WireWriter(capacity: key.count + 24)
        writer.put(1, key)
        writer.put(2, UInt64(consistency.wire.rawValue))
        writer.put(3, consistency.bound)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        if let plain = bytes.withUnsafeBytes({ Self.plain($0) }) {
            self.init(key: plain.key, consistency: try Consistency(plain.wire, bound: plain.bound))
            return
        }
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__get_request__unpack
        ) { message throws(RPCStatus) in
            GetRequest(
                key: ProtobufCodec.bytes(message.pointee.key),
                consistency: try Consistency(message.pointee.consistency, bound: message.pointee.bound))
        }
    }
}

extension GetRequest {
    /// Decodes a request that is encoded exactly as protobuf-c does it. Returns nil for anything else.
    fileprivate static func plain(
        _ bytes: UnsafeRawBufferPointer
    ) -> (key: [UInt8], wire: Raft__Client__V1__Consistency, bound: UInt64)? {
        var fields = PlainReader(bytes)
        let (key, consistency, bound) = (fields.bytes(1), fields.number(2), fields.number(3))
        guard fields.isComplete, let wire = UInt8(exactly: consistency) else { return nil }
        return (Array(key), Raft__Client__V1__Consistency(rawValue: .init(wire)), bound)
    }
}

package struct RangeRequest: Hashable, Sendable {
    package var from: [UInt8]
    package var upTo: [UInt8]?
    /// The maximum number of entries; 0 means as many as the server sends in one answer.
    package var limit: UInt32
    package var consistency: Consistency
    package init(from: [UInt8], upTo: [UInt8]?, limit: UInt32, consistency: Consistency) {
        self.from = from
        self.upTo = upTo
        self.limit = limit
        self.consistency = consistency
    }

    package func encoded() -> [UInt8] {
        var writer = WireWriter(capacity: 2 * from.count + 32)
        writer.put(1, from)
        writer.put(2, upTo ?? [])
        writer.put(3, upTo != nil)
        writer.put(4, UInt64(limit))
        writer.put(5, UInt64(consistency.wire.rawValue))
        writer.put(6, consistency.bound)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__range_request__unpack
        ) { message throws(RPCStatus) in
            RangeRequest(
                from: ProtobufCodec.bytes(message.pointee.from),
                upTo: message.pointee.has_up_to == 0 ? nil : ProtobufCodec.bytes(message.pointee.up_to),
                limit: message.pointee.limit,
                consistency: try Consistency(message.pointee.consistency, bound: message.pointee.bound))
        }
    }
}
