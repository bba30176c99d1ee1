internal import Raft

/// What a client has learned of the generations behind its endpoints. Pure.
struct SeenGenerations {
    /// The client's endpoints, without those that it learns from members.
    let listed: Set<String>
    /// An administrator may use whatever it lists, and must see superseded generations too.
    let isAdministrator: Bool
    private var tried: Set<String> = []
    private var latest: ClusterGeneration?
    private var (hasMetProduction, usesDrill) = (false, false)

    init(listed: [String], isAdministrator: Bool = false) {
        (self.listed, self.isAdministrator) = (Set(listed), isAdministrator)
    }

    /// A drill may run on a machine that the clients of production still list, and may name members of production.
    func demand(at endpoint: String) -> GenerationDemand {
        guard !isAdministrator else {
            let isFree = listed.contains(endpoint) || usesDrill == hasMetProduction
            return GenerationDemand(kind: isFree ? .any : usesDrill ? .drill : .production)
        }
        let kind: GenerationDemand.Kind =
            if hasMetProduction {
                .production
            } else if listed.contains(endpoint) {
                listed.allSatisfy { $0 == endpoint || tried.contains($0) } ? .any : .production
            } else {
                usesDrill ? .drill : .production
            }
        return GenerationDemand(kind: kind, latest: latest)
    }

    /// The endpoint cannot be reached, or was refused.
    mutating func failed(at endpoint: String) { if listed.contains(endpoint) { tried.insert(endpoint) } }

    /// - Parameter generation: nil for a release before 0.5.0, which marks no drill.
    mutating func accepted(_ generation: ClusterGeneration?, at endpoint: String) {
        failed(at: endpoint)
        guard generation?.id != 0 else { return }
        if generation?.isDrill == true { usesDrill = true } else { hasMetProduction = true }
        guard let generation, !generation.superseded.isEmpty, latest.map(generation.supersedes) ?? true else { return }
        latest = generation
    }
}

/// Keeps all connections of one client away from superseded generations, and keeps drills and production apart.
package final class GenerationWatch: Sendable {
    private struct State {
        var seen: SeenGenerations
        var open: [(endpoint: String, generation: ClusterGeneration, outbox: Outbox)] = []
    }
    private let state: Locked<State>

    package init(endpoints: [String], isAdministrator: Bool = false) {
        state = Locked(State(seen: SeenGenerations(listed: endpoints, isAdministrator: isAdministrator)))
    }

    package func failed(at endpoint: String) { state.withLock { $0.seen.failed(at: endpoint) } }

    func exchange(with endpoint: String, _ outbox: Outbox) -> GenerationExchange {
        let demand = state.withLock { $0.seen.demand(at: endpoint) }
        return GenerationExchange(own: demand.encoded) { [self] bytes in
            let generation = ClusterGeneration(decoding: bytes)
            guard let refusal = generation.flatMap(demand.refusal) else {
                accept(generation, at: endpoint, outbox)
                return nil
            }
            failed(at: endpoint)
            return refusal
        }
    }

    /// Closes the connections that the news rules out.
    private func accept(_ generation: ClusterGeneration?, at endpoint: String, _ outbox: Outbox) {
        let left = state.withLock { state in
            state.seen.accepted(generation, at: endpoint)
            state.open.removeAll { !$0.outbox.isOpen }
            if let generation { state.open.append((endpoint, generation, outbox)) }
            return state.open.compactMap { [seen = state.seen] endpoint, generation, outbox in
                seen.demand(at: endpoint).refusal(of: generation).map { (outbox, $0) }
            }
        }
        for (outbox, reason) in left { outbox.post(.close(reason)) }
    }
}
