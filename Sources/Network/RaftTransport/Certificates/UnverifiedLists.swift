/// The lists in this side's own files whose signers it does not know. A caller may present such a signer as its intermediate.
///
/// They count only while they are in their files, and are not passed on, because no other member could verify them.
struct UnverifiedLists: Sendable {
    enum Source {
        case caFile, listFile, kept
    }

    private struct Entry {
        let list: RevocationList
        let source: Source
        let issuer: String
        let serials: Set<String>
    }

    private var entries: [Entry] = []

    var isEmpty: Bool { entries.isEmpty }

    mutating func removeAll(from source: Source) { entries.removeAll { $0.source == source } }

    mutating func add(_ lists: [RevocationList], from source: Source) {
        for list in lists where !entries.contains(where: { $0.source == source && $0.list.isSame(as: list) }) {
            let issuer = ChainLink.shortened(list.issuer)
            entries.append(Entry(list: list, source: source, issuer: issuer, serials: list.finalSerials))
        }
    }

    /// - Parameter issuer: the next certificate of the chain. A forwarded call lacks it, and then its name decides.
    func revokes(_ link: ChainLink, issuedBy issuer: X509Certificate?) -> Bool {
        entries.contains { entry in
            guard entry.serials.contains(link.id.serial) else { return false }
            return issuer.map(entry.list.isSigned) ?? (entry.issuer == link.issuer)
        }
    }
}
