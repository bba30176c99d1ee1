internal import Raft

/// Remembers for how long links have been broken.
///
/// Hosts notice at different moments that another one has stopped or started, which briefly looks like a broken link.
/// And a link that has just healed may break again.
///
/// With the default timeouts, leaders leave a host after one of its links has been broken for 4 s, if another host has
/// all its links. They return once the link has worked for 60 s.
struct LinkHistory {
    private static let memory = Duration.seconds(60)

    private(set) var current = HostLinks([:])
    /// The links that have been broken for too long for a host that stops or starts.
    private(set) var lasting: Set<BrokenLink> = []
    /// The links that are broken, or were among the lasting ones within the last minute.
    private(set) var doubtful: Set<BrokenLink> = []
    private var brokenSince: [BrokenLink: Instant] = [:]
    private var doubtedUntil: [BrokenLink: Instant] = [:]

    mutating func note(_ links: HostLinks, now: Instant, patience: Duration) {
        current = links
        brokenSince = Dictionary(uniqueKeysWithValues: links.broken.map { ($0, brokenSince[$0] ?? now) })
        lasting = Set(brokenSince.filter { now - $0.value >= patience }.keys)
        doubtedUntil = doubtedUntil.filter { $0.value > now }
        for link in lasting { doubtedUntil[link] = now + Self.memory }
        doubtful = links.broken.union(doubtedUntil.keys)
    }
}
