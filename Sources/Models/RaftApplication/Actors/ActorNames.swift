internal import Raft

/// How errors and the audit log name an actor and a call. Each part may be any text from a caller.
package enum ActorNames {
    /// Such as `account "ann"`.
    package static func actor(_ kind: String, _ id: String) -> String {
        "\(shown(name: kind)) \(JSONText.quoted(id.cut(toBytes: ActorID.maximumBytes)))"
    }

    package static func message(_ name: String, to kind: String, _ id: String) -> String {
        "message \(shown(name: name)) to \(actor(kind, id))"
    }

    package static func query(_ name: String, of kind: String, _ id: String) -> String {
        "query \(shown(name: name)) of \(actor(kind, id))"
    }

    package static func shown(name: String) -> String { MemberText.escaped(name.cut(toBytes: 64)) }
}
