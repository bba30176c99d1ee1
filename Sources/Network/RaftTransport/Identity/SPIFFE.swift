/// The syntax of SPIFFE ids, and which authorities may issue them. Pure.
enum SPIFFE {
    private static let scheme = "spiffe://".utf8

    /// Whether a text is the id of a workload. It cannot have escapes or `..`, so a prefix means what it says.
    static func isWorkload(_ bytes: [UInt8]) -> Bool {
        guard bytes.starts(with: scheme) else { return false }
        let parts = bytes.dropFirst(scheme.count).split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        return parts.count > 1 && !parts[0].contains { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) }
            && parts.allSatisfy { IdentityRule.isWord($0) && !"..".utf8.starts(with: $0) }
    }

    /// Nil for another kind of URI.
    static func trustDomain(of uri: String) -> String? {
        guard uri.utf8.starts(with: scheme) else { return nil }
        return String(uri.dropFirst(scheme.count).prefix { $0 != "/" })
    }

    /// Returns the authority that keeps a chain from issuing the ids of a trust domain (X509-SVID 5.2).
    ///
    /// - Parameters:
    ///   - chain: from the issuer upwards.
    ///   - bundle: the authorities that the rule names, or else those of the CA file.
    ///   - isNamed: whether the rule names them. The operator may name an authority of another domain.
    static func foreigner(in chain: [Authority], for domain: String, bundle: [Authority], isNamed: Bool) -> Authority? {
        let own = bundle.filter { $0.trustDomain == domain }
        let keys = Set((own.isEmpty ? bundle : own).map(\.key))
        guard let top = chain.firstIndex(where: { keys.contains($0.key) }) else { return chain.last }
        let allowed = [nil, domain, isNamed ? chain[top].trustDomain : nil]
        return chain[...top].first { !allowed.contains($0.trustDomain) }
    }
}
