/// Finds the revocation lists in a file that can be read, but do not count.
enum SkippedLists {
    /// OpenSSL applies the holds, and it sees only the complete lists in `--crl`.
    static func ignoredHolds(inCAFile: [RevocationList], inListFile: [RevocationList]) -> [String] {
        let suspects = (inCAFile + inListFile.filter(\.isDelta)).filter { !$0.heldSerials.isEmpty }
        guard !suspects.isEmpty else { return [] }
        let applied = Set(inListFile.filter { !$0.isDelta }.flatMap(\.heldSerials))
        return suspects.filter { !$0.heldSerials.isSubset(of: applied) }.map {
            "the certificates on hold in revocation list \($0.number) of \($0.issuer) are admitted; put a complete list with them into --crl"
        }
    }

    /// - Parameter lists: those that no known authority has signed. One with another name may be that of a caller's intermediate.
    static func wronglySigned(_ lists: [RevocationList], in path: String, authorities: [X509Certificate]) -> [String] {
        lists.filter { authorities.contains(where: $0.isNamed) }.map {
            "revocation list \($0.number) of \($0.issuer) in \(path) does not count for the trusted authority of that name, which has not signed it; replace or remove the list, or add its signer"
        }
    }
}
