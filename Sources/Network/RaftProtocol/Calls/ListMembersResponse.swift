package import CRaftProtos
package import Raft

/// `raft.client.v1.ListMembersResponse`.
package struct ListMembersResponse: Hashable, MappedMessage {
    /// Any one of them is enough for a client.
    package static let maximumCount = 32

    /// Where clients reach the other members.
    package var others: [String]
    /// Whether the node that answers is a member with data, and is open to clients.
    package var serves: Bool
    /// The index of the configuration.
    package var index: LogIndex

    /// - Parameter others: the addresses of members, the newest last.
    package init(others: [String], serves: Bool = true, index: LogIndex = .zero) {
        self.others = others.suffix(Self.maximumCount).map { MemberAddress($0).client }
        self.serves = serves
        self.index = index
    }

    package init(_ status: NodeStatus, isOpen: Bool) {
        let members = status.configuration?.members.filter { !$0.isWitness } ?? []
        self.init(
            others: members.filter { $0.id != status.id }.map(\.address),
            serves: isOpen && !status.isRemoved && members.contains { $0.id == status.id },
            index: status.configurationID.index)
    }

    package static let format = MessageFormat(
        raft__client__v1__list_members_response__init, Self(others: []), budget: 64 << 10)
    package mutating func map(_ message: inout Raft__Client__V1__ListMembersResponse, _ field: FieldMapper) {
        field.list(&others, &message.others, &message.n_others)
        field(&serves, &message.serves)
        field(&index, &message.index)
    }
}
