/// Decides whether a host passes a call for a group on to another host. Pure.
///
/// The first host may send it to the leader or to a third host, and that one only to the leader, so it cannot go in a circle.
/// The request stays as it is, with its session and its caller, and no host sends it twice.
///
/// The host that serves the call applies the rules and writes the audit log. A relaying host needs no replica of the
/// group. It then first asks the others who leads, which costs a round trip to the farthest one.
struct RelayRules {
    enum Step: Equatable {
        case serve
        case relay(to: NodeID)
        /// Ask the other hosts who leads.
        case search
    }

    let host: NodeID
    /// How many hosts have passed the call on.
    let relayCount: UInt32

    /// For a host with a replica.
    ///
    /// - Parameter cutOff: see `HostStatus.cutOffHosts`.
    func step(leader: NodeID?, cutOff: @autoclosure () -> Set<NodeID>) -> Step {
        guard leader != host else { return .serve }
        switch (relayCount, leader) {
        case (0, let leader?): return cutOff().contains(leader) ? .search : .serve
        case (0, nil): return cutOff().isEmpty ? .serve : .search
        case (1, let leader?): return .relay(to: leader)
        default: return .serve
        }
    }

    /// For a host without one. Nil sends the caller on, which makes its next calls faster.
    ///
    /// - Parameter isAsked: whether the caller cannot go where it would be sent.
    func target(after found: Redirection, isAsked: Bool) -> NodeID? {
        switch relayCount {
        case 0: found.detour ?? (isAsked ? found.error.leader?.id : nil)
        case 1: found.leader
        default: nil
        }
    }

    /// What the caller is told after a relay has failed; nil if the call has certainly not arrived.
    func failure(_ status: RPCStatus, at target: NodeID) -> RPCStatus? {
        guard status.wasSent else { return nil }
        guard status.detail == nil else { return status }
        switch status.code {
        // These concern the two hosts, and not the caller.
        case .unimplemented, .permissionDenied, .unauthenticated: return nil
        case .invalidArgument, .resourceExhausted, .notFound: return status
        default:
            let text = "host \(host) has passed the call on to host \(target), and has no answer: \(status.message)"
            return RPCStatus(RaftError(.unavailable, text, outcome: .unknown))
        }
    }
}
