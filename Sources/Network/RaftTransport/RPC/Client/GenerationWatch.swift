internal import Raft

/// What a client has learned of the generations behind its endpoints. Pure.
struct SeenGenerations {
    /// The client's endpoints, without those that it learns from members.
    let listed: Set<String>
    /// An administrator may use whatever it lists, and must see superseded generations too.
    let isAdministrator: Bool
    private var tried: Set<String> = []
    private var latest: ClusterGeneration?
    /// The generation that each endpoint has announced last.
    private var met: [String: ClusterGeneration] = [:]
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

    var hasTriedAll: Bool { tried.count == listed.count }

    /// Why a client that has met the same nodes would refuse this one. An administrator stays connected to it.
    func refusal(at endpoint: String) -> String? {
        guard let generation = met[endpoint] else { return nil }
        let successor = met.values.filter { $0.supersedes(generation) }.max { $0.id < $1.id }
        return GenerationDemand(kind: hasMetProduction ? .production : .any, latest: successor).refusal(of: generation)
    }

    /// Whether two endpoints have announced different ids, and the second is not refused.
    func isRival(of endpoint: String, _ other: String) -> Bool {
        guard let own = met[endpoint], let theirs = met[other] else { return false }
        return own.id != theirs.id && refusal(at: other) == nil
    }

    /// The endpoint cannot be reached, or was refused.
    mutating func failed(at endpoint: String) { if listed.contains(endpoint) { tried.insert(endpoint) } }

    /// - Parameter generation: nil if the node names none.
    mutating func accepted(_ generation: ClusterGeneration?, at endpoint: String) {
        failed(at: endpoint)
        met[endpoint] = generation?.id == 0 ? nil : generation
        guard generation?.id != 0 else { return }
        if generation?.isDrill == true { usesDrill = true } else { hasMetProduction = true }
        guard let generation, !generation.superseded.isEmpty else { return }
        // No time supersedes a pending generation, so it would stay the latest for ever.
        if let latest, !latest.isPending, !generation.supersedes(latest) { return }
        latest = generation
    }
}

/// Keeps all connections of one client away from superseded generations, and keeps drills and production apart.
package final class GenerationWatch: Sendable {
    private struct State {
        var seen: SeenGenerations
        var open: [(endpoint: String, generation: ClusterGeneration, outbox: Outbox)] = []
        var onAllTried: (@Sendable () -> Void)?
    }
    private let state: Locked<State>

    package init(endpoints: [String], isAdministrator: Bool = false) {
        state = Locked(State(seen: SeenGenerations(listed: endpoints, isAdministrator: isAdministrator)))
    }

    package func failed(at endpoint: String) { update { $0.seen.failed(at: endpoint) } }

    /// Calls `body` once, when every listed endpoint has announced its generation or has failed. The connections that this
    /// rules out take no calls by then.
    package func whenAllAreTried(_ body: @escaping @Sendable () -> Void) { update { $0.onAllTried = body } }

    /// Why the node at this endpoint is superseded, or is a drill beside production; nil if it is not, or was never reached.
    package func refusal(at endpoint: String) -> String? { state.withLock { $0.seen.refusal(at: endpoint) } }

    /// The connected endpoints that have announced another generation than this one, and are not refused.
    package func rivals(of endpoint: String) -> [String] {
        state.withLock { state in
            let connected = Set(state.open.filter(\.outbox.isOpen).map(\.endpoint))
            return connected.filter { state.seen.isRival(of: endpoint, $0) }.sorted()
        }
    }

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

    private func accept(_ generation: ClusterGeneration?, at endpoint: String, _ outbox: Outbox) {
        update { state in
            state.seen.accepted(generation, at: endpoint)
            if let generation { state.open.append((endpoint, generation, outbox)) }
        }
    }

    /// Makes a change, and closes the connections that it rules out.
    private func update(_ change: (inout State) -> Void) {
        var onAllTried: (@Sendable () -> Void)?
        let left = state.withLock { state in
            state.open.removeAll { !$0.outbox.isOpen }
            change(&state)
            if state.seen.hasTriedAll { onAllTried = state.onAllTried.take() }
            return state.open.compactMap { [seen = state.seen] endpoint, generation, outbox in
                seen.demand(at: endpoint).refusal(of: generation).map { (outbox, $0) }
            }
        }
        for (outbox, reason) in left { outbox.post(.close(reason)) }
        onAllTried?()
    }
}
