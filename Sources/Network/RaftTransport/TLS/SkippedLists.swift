internal import COpenSSL

/// Finds the revocation lists in a file that cannot count. They cause warnings, because earlier releases started with such files.
enum SkippedLists {
    /// - Parameter readCount: the number of lists that OpenSSL has found in the bytes. It skips what it does not recognize.
    static func unreadable(inCAFile path: String, _ bytes: [UInt8], readCount: Int) -> [String] {
        let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        let count = lines.count { !$0.hasPrefix("#") && ($0.contains("BEGIN X509 CRL") || $0.contains("BEGIN CRL")) }
        var warnings: [String] = []
        if count > readCount {
            warnings.append(
                "\(count - readCount) of \(count) revocation lists in \(path) cannot be read, and do not count; append them again, each on lines of its own"
            )
        }
        // Each list in DER has this control character.
        if bytes.contains(UInt8(V_ASN1_OBJECT)), lines.contains(where: { $0.contains("-----BEGIN") }) {
            warnings.append(
                "\(path) has binary data, which does not count; if it is a revocation list, convert it with `openssl crl -inform DER`"
            )
        }
        return warnings
    }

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
