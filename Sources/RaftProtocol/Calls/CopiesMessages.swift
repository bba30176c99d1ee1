internal import CProtobufC
internal import CRaftProtos
package import RaftTransport

/// `raft.client.v1.AwaitCopiesRequest`. Its answer is empty.
package struct AwaitCopiesRequest: Hashable, Sendable {
    /// In how many zones the entries must be on disk.
    package var zones: Int
    package init(zones: Int) { self.zones = zones }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__AwaitCopiesRequest()
        raft__client__v1__await_copies_request__init(&message)
        message.zones = UInt32(clamping: zones)
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__await_copies_request__unpack) {
            AwaitCopiesRequest(zones: Int($0.pointee.zones))
        }
    }
}
