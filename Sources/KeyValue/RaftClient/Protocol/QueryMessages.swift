internal import CKeyValueProtos
internal import CProtobufC
internal import Raft
package import RaftKeyValueModel
package import RaftTransport

// The messages for queries in Protos/client.proto.

package struct QueryRequest: Hashable, Sendable {
    package var query: KeyQuery
    package var consistency: Consistency
    package init(_ query: KeyQuery, consistency: Consistency) {
        self.query = query
        self.consistency = consistency
    }

    package func encoded() -> [UInt8] {
        var packed: [UInt8] = []
        query.encode(into: &packed)
        var writer = WireWriter(capacity: packed.count + 24)
        writer.put(1, packed)
        writer.put(2, UInt64(consistency.wire.rawValue))
        writer.put(3, consistency.bound)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__query_request__unpack
        ) { message throws(RPCStatus) in
            let consistency = try Consistency(message.pointee.consistency, bound: message.pointee.bound)
            return QueryRequest(
                try ProtobufCodec.parse(message.pointee.query, KeyQuery.init(decoding:)), consistency: consistency)
        }
    }
}

extension KeyQueryResult {
    package func encoded() -> [UInt8] {
        var packed: [UInt8] = []
        encode(into: &packed)
        var writer = WireWriter(capacity: packed.count + 8)
        writer.put(1, packed)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__query_response__unpack
        ) { message throws(RPCStatus) in
            try ProtobufCodec.parse(message.pointee.result, KeyQueryResult.init(decoding:))
        }
    }
}
