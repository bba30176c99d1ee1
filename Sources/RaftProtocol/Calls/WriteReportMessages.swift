internal import CProtobufC
internal import CRaftProtos
package import Raft
package import RaftTransport

/// `raft.client.v1.ReportWritesRequest`.
package struct ReportWritesRequest: Hashable, Sendable {
    /// The member that is nearest to the client.
    package var nearest: NodeID
    /// The number of the client's writes since its last report.
    package var count: UInt32

    package init(nearest: NodeID, count: UInt32) {
        self.nearest = nearest
        self.count = count
    }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__ReportWritesRequest()
        raft__client__v1__report_writes_request__init(&message)
        message.nearest = nearest.rawValue
        message.count = count
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__report_writes_request__unpack) {
            ReportWritesRequest(nearest: NodeID($0.pointee.nearest), count: $0.pointee.count)
        }
    }
}

/// `raft.client.v1.ReportWritesResponse`.
package struct ReportWritesResponse: Hashable, Sendable {
    /// Whether the node uses such reports.
    package var isWanted: Bool
    package init(isWanted: Bool) { self.isWanted = isWanted }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__ReportWritesResponse()
        raft__client__v1__report_writes_response__init(&message)
        message.wanted = isWanted ? 1 : 0
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__report_writes_response__unpack) {
            ReportWritesResponse(isWanted: $0.pointee.wanted != 0)
        }
    }
}
