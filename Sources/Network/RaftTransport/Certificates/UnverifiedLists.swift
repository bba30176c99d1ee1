/// The lists in this side's own files whose signers it does not know. A caller may present such a signer as its intermediate.
///
/// Their serials cannot be filed under a signer, so the lists themselves are remembered and stored, as far as there is room.
struct UnverifiedLists: Sendable {
    private struct Entry {
        let list: RevocationList
        let issuer: String
        let serials: Set<String>
    }

    /// The limit for the lists that are no longer in a file.
    private static let maximumSerialCount = 20_000
    private static let maximumTextBytes = 400 << 10

    /// Newest first.
    private var entries: [Entry] = []
    /// The lists to store, as PEM.
    private(set) var text: [UInt8] = []

    var isEmpty: Bool { entries.isEmpty }
    var lists: [RevocationList] { entries.map(\.list) }

    /// Takes the lists that are in the files now, and those of the earlier ones that revoke more.
    mutating func update(inFiles current: [RevocationList], earlier: [RevocationList]) {
        entries = []
        for list in current { add(list) }
        var room = Self.maximumSerialCount
        for list in earlier where list.count <= room && add(list) { room -= list.count }
        text = []
        for entry in entries where entry.list.count <= Self.maximumSerialCount {
            guard let pem = try? entry.list.pem().utf8, text.count + pem.count <= Self.maximumTextBytes else {
                continue
            }
            text += pem
        }
    }

    /// Returns false if it revokes nothing new.
    @discardableResult
    private mutating func add(_ list: RevocationList) -> Bool {
        let serials = list.finalSerials
        let isCovered = entries.contains { $0.list.hasSameSigner(as: list) && $0.serials.isSuperset(of: serials) }
        guard !serials.isEmpty, !isCovered else { return false }
        entries.append(Entry(list: list, issuer: ChainLink.shortened(list.issuer), serials: serials))
        return true
    }

    /// - Parameter issuer: the next certificate of the chain. A forwarded call lacks it, and then its name decides.
    func revokes(_ link: ChainLink, issuedBy issuer: X509Certificate?) -> Bool {
        entries.contains { entry in
            guard entry.serials.contains(link.id.serial) else { return false }
            return issuer.map(entry.list.isSigned) ?? (entry.issuer == link.issuer)
        }
    }
}
