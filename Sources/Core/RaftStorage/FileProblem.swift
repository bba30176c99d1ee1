package import Raft

/// The causes of storage errors that callers tell apart.
package enum FileProblem: Hashable, Sendable {
    /// The disk has failed to read a file.
    case unreadable
    case exists(String)
    /// Damage that this node cannot repair. In the message, `remark` stands between the finding and the advice.
    case damaged(finding: String, remark: String)
}

extension RaftError {
    /// The same error with `.outOfSpace` turned into `.storage`, for operations that must not be retried.
    var asFailure: RaftError { code == .outOfSpace ? RaftError(.storage, message, outcome: outcome) : self }

    /// The same damage, where it has cost this node entries.
    var asLoss: RaftError { RaftError(.lostEntries, message, cause: cause) }

    /// What is damaged, without the advice for damage that cannot be repaired.
    package var finding: String {
        if case .damaged(let finding, _)? = cause as? FileProblem { finding } else { message }
    }

    /// The same error, with the advice for a host of many groups instead of that for a single node.
    package func advising(host id: NodeID) -> RaftError {
        guard case .damaged(let finding, let remark)? = cause as? FileProblem else { return self }
        let advice = "Start this host with an empty directory, and run `raft group replace-host \(id) \(id)`."
        return RaftError(code, "\(finding). \(remark)\(advice)", cause: cause)
    }

    /// Returns an error for damage that this node cannot repair: what is wrong, and what to do.
    static func damaged(_ finding: String, remark: String = "Nothing was changed. ") -> RaftError {
        let cause = FileProblem.damaged(finding: finding, remark: remark)
        return RaftError(.corrupt, "\(finding). \(remark)\(Format.cure)", cause: cause)
    }

    static func corrupt(_ path: String, at offset: Int, _ reason: String) -> RaftError {
        damaged("\(path) at offset \(offset): \(reason)")
    }
}
