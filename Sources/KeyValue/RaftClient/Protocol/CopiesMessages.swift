package import CRaftProtos
package import RaftProtocol

/// `raft.client.v1.AwaitCopiesRequest`. Its answer is empty.
package struct AwaitCopiesRequest: Hashable, MappedMessage {
    /// In how many zones the entries must be on disk.
    package var zones: Int
    package init(zones: Int) { self.zones = zones }

    package static let format = MessageFormat(raft__client__v1__await_copies_request__init, Self(zones: 0))
    package mutating func map(_ message: inout Raft__Client__V1__AwaitCopiesRequest, _ field: FieldMapper) {
        zones = field.clamped(zones, &message.zones)
    }
}
