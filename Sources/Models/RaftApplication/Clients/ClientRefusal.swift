package import Raft

/// Why the ``ClientRules`` refuse a command or a query.
package enum ClientRefusal: Error {
    /// The caller may not do this, such as "send this command".
    case denied(action: String)
    /// The call is wrong, whoever makes it.
    case invalid(String)
    /// This release of the program does not know the query, or cannot decode it. Another one may.
    case unknown(String)

    /// The reason for a part of a call that cannot be decoded.
    package static func reason(unreadable part: String, by machine: Any.Type, _ error: any Error) -> String {
        "\(machine) cannot read the \(part): \(error); is the client of another program or version?"
    }
}

extension RaftError {
    package init(denying caller: Principal, _ action: String) {
        self.init(.notAuthorized, "\(caller) may not \(action)")
    }
}
