package import CRaftProtos
package import Raft

/// `raft.client.v1.ReportWritesRequest`.
package struct ReportWritesRequest: Hashable, MappedMessage {
    /// The member that is nearest to the client.
    package var nearest: NodeID
    /// The number of the client's writes since its last report.
    package var count: UInt32

    package init(nearest: NodeID, count: UInt32) {
        self.nearest = nearest
        self.count = count
    }

    package static let format = MessageFormat(raft__client__v1__report_writes_request__init, Self(nearest: 0, count: 0))
    package mutating func map(_ message: inout Raft__Client__V1__ReportWritesRequest, _ field: FieldMapper) {
        field(&nearest, &message.nearest)
        field(&count, &message.count)
    }
}

/// `raft.client.v1.ReportWritesResponse`.
package struct ReportWritesResponse: Hashable, MappedMessage {
    /// Whether the node uses such reports.
    package var isWanted: Bool
    package init(isWanted: Bool) { self.isWanted = isWanted }

    package static let format = MessageFormat(raft__client__v1__report_writes_response__init, Self(isWanted: false))
    package mutating func map(_ message: inout Raft__Client__V1__ReportWritesResponse, _ field: FieldMapper) {
        field(&isWanted, &message.wanted)
    }
}
