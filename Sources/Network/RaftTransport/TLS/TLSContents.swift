/// The parsed contents of ``TLSFiles``. Each part is valid by itself; ``TLSCheck`` says whether they fit together.
struct TLSContents: Sendable {
    /// The unit of a reload.
    enum Part: Hashable {
        case lists, authorities, pair, rules
        case authorityFile(String)

        func path(in files: TLSFiles) -> String? {
            switch self {
            case .lists: files.crl
            case .authorities: files.ca
            case .pair: files.certificate
            case .rules: files.identities?.path
            case .authorityFile(let path): path
            }
        }
    }

    /// This side's certificate, its intermediates and its key.
    var pair: (chain: [X509Certificate], key: PrivateKey)?
    var authorities: [X509Certificate] = []
    /// The revocation lists, and the hash of their file.
    var lists: (all: [RevocationList], hash: [UInt8])?
    /// The lists that were found elsewhere. A later one takes the place of a list in the file.
    var renewals: [RevocationList] = []
    var rules = IdentityRules()
    /// See ``TLSContext/identityRules``.
    var ruleLines: Set<String> = []
    /// The authorities of each `authority-file=`, by path.
    var authorityFiles: [String: [Authority]] = [:]
    /// The common names in ``IdentityFile/otherCA``.
    var otherNames: Set<String> = []

    /// The authorities whose lists can be verified.
    var signers: [X509Certificate] { authorities + (pair?.chain.dropFirst() ?? []) }

    /// The lists in the file, or their renewals; nil without a file.
    var currentLists: [RevocationList]? {
        lists?.all.map { list in renewals.first { $0.renews(list, now: UTC.now) } ?? list }
    }

    /// Returns the parts that differ. Of two that exclude each other, the first should be loaded.
    func changes(since old: TLSContents) -> [Part] {
        var parts: [Part] = []
        if lists?.hash != old.lists?.hash { parts.append(.lists) }
        if authorities.map(\.fingerprint) != old.authorities.map(\.fingerprint) { parts.append(.authorities) }
        if pair?.chain.map(\.fingerprint) != old.pair?.chain.map(\.fingerprint) { parts.append(.pair) }
        if rules != old.rules { parts.append(.rules) }
        let paths = old.rules.authorityFiles.filter { authorityFiles[$0] != old.authorityFiles[$0] }
        return parts + paths.sorted().map(Part.authorityFile)
    }

    func addsAuthorities(to old: TLSContents) -> Bool {
        authorities.contains { !old.authorities.contains(where: $0.hasSameKey) }
    }

    func keeping(_ parts: [Part], of old: TLSContents) -> TLSContents {
        var mixed = self
        for part in parts {
            switch part {
            case .lists: mixed.lists = old.lists
            case .authorities: mixed.authorities = old.authorities
            case .pair: mixed.pair = old.pair
            case .rules: (mixed.rules, mixed.ruleLines) = (old.rules, old.ruleLines)
            case .authorityFile(let path): mixed.authorityFiles[path] = old.authorityFiles[path]
            }
        }
        return mixed
    }
}
