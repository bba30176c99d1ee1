internal import Raft

/// Finds the identity of a verified certificate, in its `raft://` URI or by the rules of an ``IdentityFile``, and
/// checks that its authority may issue it.
struct Identities: Sendable {
    private let path: String?
    private let rules: [IdentityRule]
    private let authorities: KnownAuthorities
    /// The rules whose authority is not in the CA file. They match nothing, and stop neither a reload nor a start: an
    /// authority that was removed must not stay trusted because a rule still names it.
    let mistakes: [String]
    /// The mistakes, and trust that the files leave open.
    let warnings: [String]

    /// - Parameter member: the chain above a member's own certificate; nil for a client.
    init(_ files: TLSFiles, _ contents: TLSContents, member: [X509Certificate]? = nil) {
        path = files.identities?.path
        rules = contents.rules.rules
        authorities = KnownAuthorities(contents, member: member?.map(Authority.init))
        let review = TrustReview(files, contents, authorities)
        mistakes = review.mistakes
        warnings = mistakes.abridged(to: 3) + review.gaps
    }

    /// Returns the identity of a certificate, and the rule that gives it; nil for its own URI.
    ///
    /// - Parameter issuers: returns the verified chain above the certificate.
    /// - Throws: ``RaftError/Code/transport`` if it has none, several, or one outside its authority's scope.
    func identify(
        _ leaf: X509Certificate, issuers: () -> [X509Certificate]
    ) throws(RaftError) -> (principal: Principal, rule: IdentityRule?) {
        let names = leaf.alternativeNames
        guard !names.uris.contains(where: { $0.lowercased().hasPrefix("raft:") }) else {
            let principal = try leaf.principal()
            if let path, authorities.areRestricted,
                let objection = authorities.objection(
                    to: principal, by: nil, chain: issuers().map(Authority.init), path)
            {
                throw Self.refusal(leaf, objection)
            }
            return (principal, nil)
        }
        guard let path else {
            do throws(RaftError) { return (try leaf.principal(), nil) } catch {
                throw RaftError(
                    .transport,
                    "\(error.message); or name it in an identities file (`raft serve --identities`, \"identities\" in a context file)"
                )
            }
        }
        try leaf.checkIsNoAuthority()
        let chain = issuers().map(Authority.init)
        let found = try match(leaf, names, chain, path)
        let (principal, rule) = found[0]
        if let other = found.first(where: { $0.principal != principal }) {
            throw Self.refusal(
                leaf,
                "is \(principal) by \(rule) of \(path), and \(other.principal) by \(other.rule); a certificate has one identity"
            )
        }
        let objections = found.map { authorities.objection(to: principal, by: $0.rule, chain: chain, path) }
        guard let allowed = objections.firstIndex(of: nil) else { throw Self.refusal(leaf, objections[0] ?? "") }
        return (principal, found[allowed].rule)
    }

    /// Returns the identities by the most precise rules for a certificate; at least one.
    private func match(
        _ leaf: X509Certificate, _ names: X509Certificate.AlternativeNames, _ chain: [Authority], _ path: String
    ) throws(RaftError) -> [(principal: Principal, rule: IdentityRule)] {
        // The standard allows only one URI beside a SPIFFE id.
        let own: [IdentityRule.Kind: [String]] = [
            .spiffe: names.uris.count == 1 ? names.uris : [], .cn: leaf.commonName.map { [$0] } ?? [], .dns: names.dns,
        ]
        let named = rules.filter { own[$0.kind]?.contains(where: $0.matches) == true }
        let mismatches = named.map { authorities.mismatch(of: $0, chain: chain, issuer: leaf.issuer, path) }
        let matching = zip(named, mismatches).filter { $1 == nil }.map(\.0)
        guard let precision = matching.map(\.precision).max() else {
            if case let mismatch?? = mismatches.first { throw Self.refusal(leaf, mismatch) }
            throw noRule(for: leaf, names, path)
        }
        var found: [(principal: Principal, rule: IdentityRule)] = []
        for rule in matching where rule.precision == precision {
            guard rule.kind != .spiffe || !leaf.hasSigningUsage else {
                throw Self.refusal(
                    leaf, "has the key usage keyCertSign or cRLSign, which SPIFFE forbids; issue it without them")
            }
            for name in own[rule.kind] ?? [] where rule.matches(name) {
                do throws(RaftError) { found.append((try principal(by: rule, for: name), rule)) } catch {
                    throw Self.refusal(leaf, "gets no name by \(rule) of \(path): \(error.message)")
                }
            }
        }
        return found
    }

    private func principal(by rule: IdentityRule, for name: String) throws(RaftError) -> Principal {
        let principal = try rule.principal(for: name)
        if rule.takesName, let owner = rules.first(where: { $0.name == principal.name }) {
            throw RaftError(
                .transport, "the name \(principal.name) belongs to \(owner); add an exact rule if they should share it")
        }
        return principal
    }

    private func noRule(for leaf: X509Certificate, _ names: X509Certificate.AlternativeNames, _ path: String)
        -> RaftError
    {
        if let rule = rules.first(where: { $0.kind == .spiffe && names.uris.contains(where: $0.matches) }) {
            return Self.refusal(
                leaf,
                "has \(names.uris.count) URIs, so \(rule) of \(path) does not apply; a SPIFFE id must be the only one")
        }
        let shown = names.uris.map { "URI \($0)" } + names.dns.prefix(8).map { "DNS name \($0)" }
        return RaftError(
            .transport,
            "no rule in \(path) is for certificate \(([leaf.subject] + shown).filter { !$0.isEmpty }.joined(separator: ", ")) of \(leaf.issuer); add one"
        )
    }

    private static func refusal(_ leaf: X509Certificate, _ reason: String) -> RaftError {
        RaftError(.transport, "certificate \(leaf.subject) \(reason)")
    }
}
