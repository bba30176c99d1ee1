internal import Raft

/// Remembers for how long links have been broken.
///
/// Hosts notice at different moments that another one has stopped or started, which briefly looks like a broken link.
/// And a link that has just healed may break again.
///
/// With the default timeouts, leaders leave a host after one of its links has been broken for 4 s, if another host has
/// all its links. They return once the link has passed its probation.
struct LinkHistory {
    private(set) var current = HostLinks([:])
    /// The links that have been broken for too long for a host that stops or starts.
    private(set) var lasting: Set<BrokenLink> = []
    /// The links that work again, but are on probation.
    private(set) var healed: Set<BrokenLink> = []
    private var brokenSince: [BrokenLink: Instant] = [:]
    private var probations = Probations<BrokenLink>()

    func healedCount(_ host: NodeID, _ voters: [NodeID]) -> Int { healed.peers(of: host).count(where: voters.contains) }

    mutating func note(_ links: HostLinks, now: Instant, patience: Duration) {
        current = links
        brokenSince = Dictionary(uniqueKeysWithValues: links.broken.map { ($0, brokenSince[$0] ?? now) })
        lasting = Set(brokenSince.filter { now - $0.value >= patience }.keys)
        for link in lasting { probations.begin(link, now: now) }
        healed = Set(probations.subjects(now: now)).subtracting(links.broken)
    }
}
