/// One direction between two members: the requests of `from` get no answer from `to`.
///
/// Each direction has its own connection, so a firewall can break one and leave the other.
package struct BrokenLink: Hashable, Sendable {
    package let from: NodeID
    package let to: NodeID

    package init(from: NodeID, to: NodeID) {
        self.from = from
        self.to = to
    }

    /// The broken links between the members that report, in order. Any other member may simply be down.
    package static func among(_ reports: [(id: NodeID, unreached: [NodeID])]) -> [BrokenLink] {
        let ids = Set(reports.map(\.id))
        let links = reports.flatMap { report in
            report.unreached.filter(ids.contains).map { BrokenLink(from: report.id, to: $0) }
        }
        return Set(links).sorted { ($0.from, $0.to) < ($1.from, $1.to) }
    }

    /// One sentence for each pair of members.
    ///
    /// - Parameter noun: `node` or `host`.
    package static func sentences(_ links: [BrokenLink], noun: String) -> [String] {
        links.compactMap { link in
            guard links.contains(BrokenLink(from: link.to, to: link.from)) else {
                return "\(noun) \(link.from) does not reach \(noun) \(link.to)"
            }
            return link.from < link.to ? "\(noun)s \(link.from) and \(link.to) do not reach each other" : nil
        }
    }
}
