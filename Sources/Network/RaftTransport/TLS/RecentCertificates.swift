/// The certificates of the latest connections. They tell `raft cert revoke` which authority a bare serial number belongs to.
struct RecentCertificates: Sendable {
    /// At least this many are remembered, and at most twice as many.
    private static let capacity = 5000

    private var newer: Set<ChainLink> = []
    private var older: Set<ChainLink> = []

    mutating func insert(_ chain: [ChainLink]) {
        if newer.count >= Self.capacity { (older, newer) = (newer, []) }
        newer.formUnion(chain)
    }

    func links(withSerials serials: Set<String>) -> [ChainLink] {
        newer.union(older).filter { serials.contains($0.id.serial) }
    }
}
