package import CRaftProtos
package import RaftTransport

/// The consistency of a read.
public enum Consistency: Hashable, Sendable {
    /// The read includes every write that was acknowledged before the call. Needs a leader and a quorum.
    case linearizable
    /// The same as ``linearizable``, provided that the nodes' clocks stay within their configured drift. While the
    /// leader holds a lease, this needs no messages between nodes; otherwise it costs as much as ``linearizable``.
    case lease
    /// The read includes every write that was acknowledged at least this long before the answering node received the
    /// call. Any node that is recent enough answers, with or without a leader.
    case noOlderThan(Duration)
    /// The read includes this revision and all earlier ones. Use it with the revision of a previous write of your own.
    /// Any node answers, once it has applied the revision.
    case atLeast(revision: UInt64)
    /// The read returns what the contacted node has applied, which may be stale. Needs only that node.
    case local

    /// Whether to ask the leader first.
    package var needsLeader: Bool { self == .linearizable || self == .lease }
}

extension Consistency {
    package var wire: Raft__Client__V1__Consistency {
        switch self {
        case .linearizable: RAFT__CLIENT__V1__CONSISTENCY__LINEARIZABLE
        case .lease: RAFT__CLIENT__V1__CONSISTENCY__LEASE
        case .noOlderThan: RAFT__CLIENT__V1__CONSISTENCY__NO_OLDER_THAN
        case .atLeast: RAFT__CLIENT__V1__CONSISTENCY__AT_LEAST
        case .local: RAFT__CLIENT__V1__CONSISTENCY__LOCAL
        }
    }

    package var bound: UInt64 {
        switch self {
        case .linearizable, .lease, .local: 0
        case .noOlderThan(let age): wireNanoseconds(age)
        case .atLeast(let revision): revision
        }
    }

    /// - Throws: for a consistency that this version does not know, because a weaker one must not replace it.
    package init(_ wire: Raft__Client__V1__Consistency, bound: UInt64) throws(RPCStatus) {
        switch wire {
        case RAFT__CLIENT__V1__CONSISTENCY__LINEARIZABLE: self = .linearizable
        case RAFT__CLIENT__V1__CONSISTENCY__LEASE: self = .lease
        case RAFT__CLIENT__V1__CONSISTENCY__NO_OLDER_THAN: self = .noOlderThan(duration(wireNanoseconds: bound))
        case RAFT__CLIENT__V1__CONSISTENCY__AT_LEAST: self = .atLeast(revision: bound)
        case RAFT__CLIENT__V1__CONSISTENCY__LOCAL: self = .local
        default:
            throw RPCStatus(.invalidArgument, "this server does not support consistency \(wire.rawValue); update it")
        }
    }
}
