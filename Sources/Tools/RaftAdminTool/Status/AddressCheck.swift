/// Finds running members whose address in the cluster is wrong.
///
/// The leader does not report them, because it still reaches them at their old addresses.
enum AddressCheck {
    /// Asks each member that has answered at another endpoint once more, at its address.
    static func warnings(_ status: ClusterStatus, _ client: some ClusterAdministration) async -> [String] {
        let doubtful = doubtful(status)
        // Without time, every address would seem wrong.
        client.budget?.allowReport()
        guard client.hasTime(.milliseconds(500)) else { return [] }
        let answers = await Status.ask(client, doubtful.map(\.address))
        return zip(doubtful, answers).compactMap { warning($0, found: try? $1.result.get().id) }
    }

    /// Empty if no member has answered at its address: this client is then probably outside of the members' network.
    static func doubtful(_ status: ClusterStatus) -> [ClusterStatus.Node] {
        let confirmed = Set(status.nodes.filter { $0.answeredAt == $0.address }.map(\.id))
        return confirmed.isEmpty ? [] : status.nodes.filter { $0.answeredAt != nil && !confirmed.contains($0.id) }
    }

    /// - Parameter found: the node that answers at the member's address; nil if none does.
    static func warning(_ member: ClusterStatus.Node, found: NodeID?) -> String? {
        guard let id = member.id, let endpoint = member.answeredAt, found?.rawValue != id else { return nil }
        return
            "node \(id) has the address \(member.address), but \(found.map { "node \($0)" } ?? "nobody") answers there; it runs at \(endpoint). Restart it at its address, or correct that with `raft member move \(id) \(endpoint)`"
    }
}
