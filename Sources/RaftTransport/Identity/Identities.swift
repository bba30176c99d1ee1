internal import COpenSSL
internal import Raft

/// Finds the identity of a verified certificate: in its `raft://` URI, or by the rules of an ``IdentityFile``.
struct Identities: Sendable {
    private let path: String?
    /// The rules, each with the certificates of its authorities.
    private var rules: [(rule: IdentityRule, authorities: [X509Certificate])] = []

    /// - Parameters:
    ///   - trusted: the certificates of the CA file.
    ///   - isStrict: whether a rule for an authority that is not among them is an error. A reload is not strict: an
    ///     authority that was removed must not stay trusted because a rule still names it.
    init(_ file: IdentityFile?, trusted: [X509Certificate], isStrict: Bool) throws(RaftError) {
        path = file?.path
        guard let file else { return }
        let folder = file.path[..<(file.path.lastIndex(of: "/").map(file.path.index(after:)) ?? file.path.startIndex)]
        for rule in try IdentityRule.all(in: SecureFile.read(file.path, .identities), of: file) {
            var authorities: [X509Certificate] = []
            for authority in rule.authorities {
                switch authority {
                case .named(let name): authorities += trusted.filter { $0.commonName == name }
                case .file(let name):
                    let path = name.hasPrefix("/") ? name : folder + name
                    authorities += try X509Certificate.all(
                        in: SecureFile.read(path, .authority), path: path, .authority)
                }
            }
            guard !isStrict || rule.authorities.isEmpty || !authorities.isEmpty else {
                throw RaftError(
                    .transport,
                    "identities file \(file.path), line \(rule.line): the CA file has no authority of this common name; it has \(trusted.map(\.subject).joined(separator: "; "))"
                )
            }
            rules.append((rule, authorities))
        }
    }

    /// Returns the identity of a certificate, and the rule that gives it; nil for its own URI.
    ///
    /// - Parameter issuers: returns the verified chain above the certificate.
    /// - Throws: ``RaftError/Code/transport`` if it has none, or several.
    func identify(
        _ leaf: X509Certificate, issuers: () -> [X509Certificate]
    ) throws(RaftError) -> (principal: Principal, rule: IdentityRule?) {
        let names = leaf.alternativeNames
        guard !names.uris.contains(where: { $0.lowercased().hasPrefix("raft:") }) else {
            return (try leaf.principal(), nil)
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
        // The standard allows only one URI beside a SPIFFE id.
        let own: [IdentityRule.Kind: [String]] = [
            .spiffe: names.uris.count == 1 ? names.uris : [], .cn: leaf.commonName.map { [$0] } ?? [], .dns: names.dns,
        ]
        let named = rules.filter { own[$0.rule.kind]?.contains(where: $0.rule.matches) == true }
        let chain = named.isEmpty ? [] : issuers()
        let matching = named.filter { rule, authorities in
            rule.authorities.isEmpty
                || authorities.contains { authority in chain.contains(where: authority.hasSameKey) }
        }.map(\.rule)
        guard let best = matching.max(by: { $0.precision < $1.precision }) else {
            if let (rule, authorities) = named.first {
                let isNamesake = authorities.contains { $0.subject == leaf.issuer }
                throw RaftError(
                    .transport,
                    "certificate \(leaf.subject) is of \(leaf.issuer), not of the authority in \(rule) of \(path)"
                        + (isNamesake ? ", which has the same name and another key" : ""))
            }
            if let rule = rules.first(where: { $0.rule.kind == .spiffe && names.uris.contains(where: $0.rule.matches) })
            {
                throw RaftError(
                    .transport,
                    "certificate \(leaf.subject) has \(names.uris.count) URIs, so \(rule.rule) of \(path) does not apply; a SPIFFE id must be the only one"
                )
            }
            let shown = names.uris.map { "URI \($0)" } + names.dns.prefix(8).map { "DNS name \($0)" }
            throw RaftError(
                .transport,
                "no rule in \(path) is for certificate \(([leaf.subject] + shown).filter { !$0.isEmpty }.joined(separator: ", ")) of \(leaf.issuer); add one"
            )
        }
        if let other = matching.first(where: { $0.precision == best.precision && $0.principal != best.principal }) {
            throw RaftError(
                .transport,
                "certificate \(leaf.subject) is \(best.principal) by \(best) of \(path), and \(other.principal) by \(other); a certificate has one identity"
            )
        }
        return (best.principal, best)
    }
}

extension IdentityRule {
    /// Exact names come first, then longer patterns.
    fileprivate var precision: Int { isWildcard ? pattern.utf8.count : .max }
}
