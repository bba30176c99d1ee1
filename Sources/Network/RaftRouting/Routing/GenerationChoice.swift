/// Chooses the one generation that an administrator's command talks to. Pure.
///
/// Terms and indexes say nothing across generations, so this choice comes before any comparison of them. A superseded
/// generation is left out, and so is a drill beside production. Of the others, the one with a leader is used.
package struct GenerationChoice: Hashable, Sendable {
    /// What one node or host has answered.
    package struct Answer: Sendable {
        let endpoint: String
        /// Nil if it has no data yet. It then fits every generation.
        let generation: UInt64?
        let hasLeader: Bool
        /// Why its connection rules it out: see `GenerationWatch.refusal(at:)`.
        let refusal: String?

        package init(endpoint: String, generation: UInt64?, hasLeader: Bool, refusal: String?) {
            self.endpoint = endpoint
            self.generation = generation
            self.hasLeader = hasLeader
            self.refusal = refusal
        }

        package init(endpoint: String, _ status: MemberStatus, refusal: String?) {
            self.init(
                endpoint: endpoint, generation: status.safeguards?.generation,
                hasLeader: status.role == "leader" || status.leader != nil, refusal: refusal)
        }
    }

    /// The endpoints of the other generations, each with the reason why it is not used.
    package private(set) var outsiders: [String: String] = [:]
    /// Says that two unrelated generations have a leader, so that only the operator can choose; otherwise nil.
    package private(set) var conflict: String?

    package init(_ answers: [Answer] = []) {
        // Hosts that were never restored have generation 0. A restore names them one by one, and may not know all of them.
        let refusalOfFirstHosts = answers.filter { $0.generation == 0 }.compactMap(\.refusal).first
        for answer in answers {
            outsiders[answer.endpoint] = answer.refusal ?? (answer.generation == 0 ? refusalOfFirstHosts : nil)
        }
        let candidates = answers.filter { $0.generation != nil && outsiders[$0.endpoint] == nil }
        guard let chosen = candidates.first(where: \.hasLeader) else { return }
        let others = candidates.filter { $0.generation != chosen.generation }
        if let rival = others.first(where: \.hasLeader) {
            conflict =
                "two generations have a leader, and neither has superseded the other: \(chosen.name) at \(chosen.endpoint), and \(rival.name) at \(rival.endpoint). Stop one of them, or remove its addresses from the endpoints"
            return
        }
        for other in others {
            outsiders[other.endpoint] = "the node is of generation \(other.name), but the leader is of \(chosen.name)"
        }
    }

    /// Returns the answer of an endpoint, or a failure in place of an outsider's.
    package func screening<Value>(
        _ result: Result<Value, RaftClientError>, of endpoint: String
    ) -> Result<Value, RaftClientError> {
        outsiders[endpoint].map { .failure(RaftClientError(.unavailable, "\(endpoint): \($0)")) } ?? result
    }
}

extension GenerationChoice.Answer {
    fileprivate var name: String { String(generation ?? 0, radix: 16) }
}
