package import CRaftProtos
package import Raft
internal import RaftTransport

// The messages about what is held after a trap, in Protos/admin.proto.

package struct HeldRequest: Hashable, MappedMessage {
    /// The id of the hold to end; empty to list them.
    package var release: String
    /// The name to hold, and its kind; empty for none.
    package var name = ""
    private var kind = ""

    package init(release: String = "") { self.release = release }

    package init(holding activity: TrapSubject.Activity, named name: String) {
        release = ""
        kind = "\(activity)"
        self.name = name
    }

    package var activity: TrapSubject.Activity? { [.command, .timer, .query, .effect].first { "\($0)" == kind } }

    package static let format = MessageFormat(raft__admin__v1__held_request__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__HeldRequest, _ field: FieldMapper) {
        field(&release, &message.release)
        field(&name, &message.name)
        field(&kind, &message.kind)
    }
}

package struct HeldResponse: Hashable, MappedMessage {
    package struct Item: Hashable, Sendable {
        /// The kinds of a stop of writes, and of a member that is closed.
        package static let stopKind = "stop"
        package static let closedKind = "closed"

        package var id, group, kind, key, text: String

        package init(id: String, group: String, kind: String, key: String, text: String) {
            (self.id, self.group, self.kind, self.key, self.text) = (id, group, kind, key, text)
        }
    }
    package var node: NodeID
    package var items: [Item]

    package init(node: NodeID, items: [Item]) { (self.node, self.items) = (node, items) }

    package static let format = MessageFormat(
        raft__admin__v1__held_response__init, Self(node: 0, items: []), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Admin__V1__HeldResponse, _ field: FieldMapper) {
        node = NodeID(field.value(node.rawValue, &message.node))
        field.messages(&items, &message.items, &message.n_items)
    }
}

extension HeldResponse.Item: MappedMessage {
    package static let format = MessageFormat(
        raft__admin__v1__held_item__init, Self(id: "", group: "", kind: "", key: "", text: ""))
    package mutating func map(_ message: inout Raft__Admin__V1__HeldItem, _ field: FieldMapper) {
        field(&id, &message.id)
        field(&group, &message.group)
        field(&kind, &message.kind)
        field(&key, &message.key)
        field(&text, &message.text)
    }
}
