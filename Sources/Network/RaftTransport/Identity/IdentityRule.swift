internal import Raft

/// A line of an ``IdentityFile`` that gives certificates an identity. Pure.
struct IdentityRule: Hashable, Sendable, CustomStringConvertible {
    enum Kind: String, CaseIterable, Sendable {
        case spiffe, cn, dns
    }

    let line: Int
    let kind: Kind
    /// A SPIFFE id may end with `/*`, a DNS name may begin with `*.`, and a common name may be `*`.
    let pattern: String
    /// One of them must have issued the certificate, directly or not. Empty for those of the SPIFFE trust domain.
    let authorities: [AuthorityName]
    /// A final `*` stands for a part of the certificate's name.
    let name: String
    /// The identity, with that `*`.
    let uri: String

    var description: String { "line \(line) (\(kind.rawValue)=\(pattern))" }

    var takesName: Bool { name.hasSuffix("*") }

    /// Common names such as `*.example.org` exist, so there `*` is a wildcard only if the rule takes the name.
    var isWildcard: Bool { kind == .cn ? pattern == "*" && takesName : pattern.contains("*") }

    /// Exact names come first, then longer patterns.
    var precision: Int { isWildcard ? pattern.utf8.count : .max }

    func matches(_ name: String) -> Bool {
        // By bytes: Swift takes some different texts for equal.
        let (name, pattern) = (Array((kind == .dns ? name.lowercased() : name).utf8), Array(pattern.utf8))
        guard isWildcard else { return name == pattern }
        guard name.count >= pattern.count else { return false }
        switch kind {
        case .spiffe: return name.starts(with: pattern.dropLast()) && SPIFFE.isWorkload(name)
        case .dns: return name.drop { $0 != UInt8(ascii: ".") }.elementsEqual(pattern.dropFirst())
        case .cn: return true
        }
    }

    /// Returns the identity for a name that matches.
    ///
    /// - Throws: if the part that is taken from it cannot be a user's name.
    func principal(for matched: String) throws(RaftError) -> Principal {
        guard takesName else { return try Principal(uri: uri) }
        let part =
            switch kind {
            case .spiffe: matched.dropFirst(pattern.count - 1).prefix { $0 != "/" }
            case .dns: matched.lowercased().prefix { $0 != "." }
            case .cn: matched[...]
            }
        return try Principal(uri: String(uri.dropLast() + part))
    }

    func contradicts(_ other: IdentityRule) -> Bool {
        uri != other.uri
            && (authorities.isEmpty || other.authorities.isEmpty
                || authorities.contains(where: other.authorities.contains))
    }

    static func isWord(_ bytes: some Collection<UInt8>) -> Bool {
        bytes.allSatisfy { (0x61...0x7A).contains($0 | 0x20) || (0x30...0x39).contains($0) || "._-".utf8.contains($0) }
    }
}

// MARK: Parsing

extension IdentityRule {
    typealias Problem = IdentityLine.Problem

    static var roleNames: String { CertificateRole.allCases.map(\.rawValue).joined(separator: ", ") }

    init(_ fields: IdentityLine, cluster: String) throws(Problem) {
        try fields.allow(
            Kind.allCases.map(\.rawValue) + ["authority", "authority-file", "authority-key", "role", "name", "issues"])
        let subject = try fields.only("spiffe", "cn", "dns")
        line = fields.number
        kind = Kind(rawValue: subject.key) ?? .cn
        pattern = kind == .dns ? subject.value.lowercased() : subject.value
        authorities = try fields.authorities()
        let role = try fields.only("role").value
        name = try fields.only("name").value
        uri = "raft://\(cluster)/\(role)/\(name)"
        guard CertificateRole(rawValue: role) != nil else { throw Problem("role=\(role) is none of \(Self.roleNames)") }
        guard !isWildcard || role != Role.peer.rawValue else {
            throw Problem("a rule for a node cannot have *: one name is one node")
        }
        guard isWildcard || !takesName else {
            throw Problem("name=\(name) needs cn=*, dns=*.DOMAIN or a SPIFFE id that ends with /*")
        }
        do throws(RaftError) { _ = try Principal(uri: takesName ? uri.dropLast() + "x" : uri) } catch {
            throw Problem(error.message)
        }
        try check()
    }

    private func check() throws(Problem) {
        switch kind {
        case .spiffe:
            guard SPIFFE.isWorkload(Array((pattern.hasSuffix("/*") ? pattern.dropLast() + "x" : pattern[...]).utf8))
            else {
                throw Problem(
                    "\"\(pattern)\" is not spiffe://DOMAIN/PATH, with the domain in lower case; the last part may be *")
            }
        case .dns:
            guard Self.isWord(pattern.utf8.dropFirst(pattern.hasPrefix("*.") && pattern.count > 2 ? 2 : 0)) else {
                throw Problem("\"\(pattern)\" is not a DNS name, whose first label may be *")
            }
        case .cn: break
        }
        guard kind == .spiffe || !authorities.isEmpty else {
            throw Problem(
                "any authority can issue \(kind)=\(pattern); add authority= with the common name of the right one")
        }
    }
}
