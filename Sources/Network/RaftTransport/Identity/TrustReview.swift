/// Finds settings that trust more or less than the operator may think. Pure.
struct TrustReview {
    private let files: TLSFiles
    private let contents: TLSContents
    private let authorities: KnownAuthorities
    private var rules: [IdentityRule] { contents.rules.rules }

    init(_ files: TLSFiles, _ contents: TLSContents, _ authorities: KnownAuthorities) {
        (self.files, self.contents, self.authorities) = (files, contents, authorities)
    }

    /// The rules that can match nothing.
    var mistakes: [String] {
        rules.filter { !$0.authorities.isEmpty && $0.authorities.allSatisfy(isUnknown) }.map {
            "\(place($0)): the CA file has no authority of this common name, so the rule matches nothing; it has \(Self.list(authorities.trusted))"
        }
    }

    /// The ways in which one authority can pass for another.
    var gaps: [String] { [openScopes, namesakes, openDomains].compactMap { $0 } }

    private func isUnknown(_ name: AuthorityName) -> Bool {
        guard case .named(let text) = name else { return false }
        return authorities.find(name).isEmpty && !contents.otherNames.contains(text)
    }

    private var openScopes: String? {
        guard authorities.scopes.isEmpty else { return nil }
        let names = rules.flatMap(\.authorities)
        var seen: Set<String> = []
        let known = (authorities.trusted + names.flatMap(authorities.find)).filter { seen.insert($0.key).inserted }
        let open = known.filter { authorities.limited[$0.key] == nil }
        let unseen = authorities.keys(names).subtracting(seen).subtracting(authorities.limited.keys)
        // The roots of a trust domain succeed each other, and count as one.
        let owners = Set(open.map { $0.trustDomain ?? $0.key }).union(unseen)
        guard owners.count > 1 else { return nil }
        if let path = files.identities?.path, authorities.ownChain != nil {
            return
                "several authorities have no scope (\(Self.list(open))), so a member admits raft:// identities of any role from all under its own root, and from no other; add lines such as `authority-file=FILE issues=client` to \(path)"
        }
        return
            "several authorities have no scope (\(Self.list(open))), so every authority in or under \(files.ca) can issue members and administrators; add lines such as `authority-file=FILE issues=client` to \(files.identities?.path ?? "an identities file")"
    }

    private var namesakes: String? {
        rules.first { $0.authorities.contains(where: authorities.isAmbiguous) }.map {
            "\(place($0)): several keys in the CA file have this common name; use authority-file= or authority-key="
        }
    }

    private var openDomains: String? {
        guard Set(authorities.trusted.map { $0.trustDomain ?? "" }).count > 1 else { return nil }
        return rules.first { $0.authorities.isEmpty }.map {
            "\(place($0)): the CA file has authorities of several trust domains, and only their own certificates say which; add authority-file= with the bundle of this domain"
        }
    }

    private func place(_ rule: IdentityRule) -> String {
        "identities file \(files.identities?.path ?? ""), line \(rule.line)"
    }

    private static func list(_ authorities: [Authority]) -> String {
        authorities.map(\.description).abridged(to: 4).joined(separator: "; ")
    }
}
