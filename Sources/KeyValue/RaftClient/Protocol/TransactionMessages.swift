internal import CKeyValueProtos
internal import CProtobufC
package import Raft
package import RaftKeyValueModel
internal import RaftProtocol
package import RaftTransport

// The messages for transactions in Protos/client.proto.

package struct TxnRequest: Hashable, Sendable {
    package var transaction: KeyValueTransaction
    /// The session and sequence number of the command; nil for a command without a session.
    package var session: SessionRequest?
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(_ transaction: KeyValueTransaction, session: SessionRequest? = nil, forwards: Bool = false) {
        self.transaction = transaction
        self.session = session
        self.forwards = forwards
    }

    package func encoded() -> [UInt8] {
        var packed: [UInt8] = []
        transaction.encode(into: &packed)
        var writer = WireWriter(capacity: packed.count + 48)
        writer.put(1, packed)
        writer.put(10, session)
        writer.put(11, forwards)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__txn_request__unpack
        ) { message throws(RPCStatus) in
            TxnRequest(
                try ProtobufCodec.parse(message.pointee.transaction, KeyValueTransaction.init(decoding:)),
                session: SessionRequest(message.pointee.session),
                forwards: message.pointee.forward != 0)
        }
    }
}

extension TransactionResult {
    package func encoded() -> [UInt8] {
        var packed: [UInt8] = []
        encode(into: &packed)
        var writer = WireWriter(capacity: packed.count + 8)
        writer.put(1, packed)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__txn_response__unpack
        ) { message throws(RPCStatus) in
            try ProtobufCodec.parse(message.pointee.result, TransactionResult.init(decoding:))
        }
    }
}
