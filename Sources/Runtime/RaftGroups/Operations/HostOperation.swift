internal import Raft

/// What a caller can ask of a host and wait for. ``GroupHost`` says when each one ends.
enum HostOperation: Sendable {
    case create(String, on: [NodeID])
    case move(String, from: NodeID, to: NodeID)
    case delete(String, force: Bool)
    case recover(String, acceptsLoss: Bool)
    case discard(String)
    case retire(NodeID)
    case forget(NodeID)
    case drain(isWanted: Bool)
    case awaitLayout

    func description(on host: NodeID) -> String {
        switch self {
        case .create(let name, _): "creating group \(name)"
        case .move(let name, let source, let target): "moving group \(name) from host \(source) to \(target)"
        case .delete(let name, _): "deleting group \(name)"
        case .recover(let name, _): "recovering group \(name)"
        case .discard(let name): "discarding the replica of group \(name)"
        case .retire(let other): "retiring host \(other)"
        case .forget(let other): "forgetting host \(other)"
        case .drain: "draining host \(host)"
        case .awaitLayout: "electing the leaders of all groups"
        }
    }

    /// Why the operation is wrong whatever the hosts answer; nil if it may begin.
    func refusal(layout: GroupLayout?) -> RaftError? {
        switch self {
        case .create(let name, let hosts):
            if let fault = FoundingRules.fault(ofName: name) { return fault }
            if let reason = layout?.refusal(of: name) { return RaftError(.invalidConfiguration, reason) }
            guard hosts.isEmpty || Set(hosts).count != hosts.count else { return nil }
            return RaftError(.invalidConfiguration, "group \(name) needs different hosts, not \(hosts)")
        case .delete(let name, _):
            if let fault = FoundingRules.fault(ofName: name) { return fault }
            guard layout?.index(of: name) != nil else { return nil }
            let text =
                "group \(name) cannot be deleted, because the ids of its actors could never be used again; if it has lost its majority, run `raft group recover`"
            return RaftError(.invalidConfiguration, text)
        case .move(let name, _, _), .recover(let name, _), .discard(let name): return FoundingRules.fault(ofName: name)
        case .retire, .forget, .drain, .awaitLayout: return nil
        }
    }
}
