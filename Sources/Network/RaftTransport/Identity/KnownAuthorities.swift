/// The authorities of the CA file and of the rules, and what each may issue. Pure.
///
/// Every chain here is verified, and runs from a certificate's issuer upwards.
struct KnownAuthorities: Sendable {
    /// The authorities of the CA file.
    let trusted: [Authority]
    private let files: [String: [Authority]]
    /// The scopes by the key of their authority.
    private(set) var scopes: [String: [AuthorityScope]] = [:]
    /// The authorities that may issue only the identities of their rules, with the first of those, by key.
    private(set) var limited: [String: IdentityRule] = [:]
    /// The keys in the chain of a member's own certificate. Nil for a client, and if the CA file has only one authority.
    private(set) var ownChain: Set<String>?

    /// - Parameter member: the chain above a member's own certificate. Nil for a client, whose own authority need not be
    ///   that of the cluster.
    init(_ contents: TLSContents, member: [Authority]?) {
        trusted = contents.authorities.filter(\.canIssue).map(Authority.init)
        files = contents.authorityFiles
        for scope in contents.rules.scopes {
            for key in keys(scope.authorities) { scopes[key, default: []].append(scope) }
        }
        guard let member else { return }
        if trusted.count > 1 { ownChain = Set(member.map(\.key)) }
        for rule in contents.rules.rules.reversed() {
            for key in keys(rule.authorities) where scopes[key] == nil && !member.contains(where: { $0.key == key }) {
                limited[key] = rule
            }
        }
    }

    /// Whether there is anything that some authority may not issue.
    var areRestricted: Bool { !scopes.isEmpty || !limited.isEmpty || ownChain != nil }

    func find(_ name: AuthorityName) -> [Authority] {
        switch name {
        case .named(let name): trusted.filter { $0.commonName == name }
        case .file(let path): files[path] ?? []
        case .key(let key): trusted.filter { $0.key == key }
        }
    }

    func keys(_ names: [AuthorityName]) -> Set<String> {
        Set(names.flatMap { if case .key(let key) = $0 { [key] } else { find($0).map(\.key) } })
    }

    /// Whether a common name fits several keys.
    func isAmbiguous(_ name: AuthorityName) -> Bool {
        if case .named = name { keys([name]).count > 1 } else { false }
    }

    /// Returns why a rule is not for the certificates of a chain; nil if it is.
    func mismatch(of rule: IdentityRule, chain: [Authority], issuer: String, _ path: String) -> String? {
        let (keys, named) = (keys(rule.authorities), rule.authorities.flatMap(find))
        let (inChain, isNamed) = (chain.filter { keys.contains($0.key) }, !rule.authorities.isEmpty)
        if isNamed, inChain.isEmpty {
            let namesake =
                chain.isEmpty
                ? "; the names are equal, so the issuer has another key or the CA file does not verify it"
                : ", which has the same name and another key"
            return "is of \(issuer), not of the authority in \(rule) of \(path)"
                + (named.contains { $0.subject == issuer } ? namesake : "")
        }
        guard rule.kind == .spiffe, let domain = SPIFFE.trustDomain(of: rule.pattern),
            let other = SPIFFE.foreigner(
                in: chain, for: domain, bundle: isNamed ? named + inChain : trusted, isNamed: isNamed)
        else { return nil }
        return
            "is of \(other), which is no authority of the trust domain in \(rule) of \(path); if it should be, name it in a rule of its own"
    }

    /// Returns why a chain may not issue an identity; nil if it may.
    ///
    /// The nearest authority that has a scope, or that a rule names, decides. So an intermediate cannot escape its
    /// scope through its root, nor through an authority that it creates.
    func objection(to principal: Principal, by rule: IdentityRule?, chain: [Authority], _ path: String) -> String? {
        guard areRestricted else { return nil }
        let named = keys(rule?.authorities.filter { !isAmbiguous($0) } ?? [])
        for authority in chain {
            let isNamed = named.contains(authority.key)
            if let own = scopes[authority.key] {
                if own.contains(where: { $0.allows(principal, isNamedByRule: isNamed) }) { return nil }
                return
                    "is \(principal), which is outside the scope of \(authority) in line \(own[0].line) of \(path); use another authority, or add the role there"
            }
            if isNamed { return nil }
            if let first = limited[authority.key], !keys(rule?.authorities ?? []).contains(authority.key) {
                return
                    "is \(principal), but \(authority) has no scope, so it may issue only what rules such as \(first) of \(path) name it for; use another authority, or give every authority a line with issues="
            }
        }
        let authority = "its authority\(chain.first.map { " \($0)" } ?? "")"
        guard scopes.isEmpty else {
            return
                "is \(principal), but \(authority) has no scope in \(path); use another authority, or add a line with issues="
        }
        // Otherwise an authority would gain every role when its only rule is removed or misspelt.
        guard rule == nil, let ownChain, !chain.contains(where: { ownChain.contains($0.key) }) else { return nil }
        return
            "is \(principal), but \(authority) is not that of this member, and has no scope in \(path); use another authority, or give every authority a line with issues="
    }
}
