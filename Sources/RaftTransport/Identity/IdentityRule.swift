internal import Raft

/// One line of an ``IdentityFile``. Pure.
struct IdentityRule: Hashable, Sendable, CustomStringConvertible {
    enum Kind: String, CaseIterable, Sendable {
        case spiffe, cn, dns
    }
    enum Authority: Hashable, Sendable {
        /// The common name of a certificate in the CA file.
        case named(String)
        /// A PEM file, for an intermediate.
        case file(String)
    }

    let line: Int
    let kind: Kind
    /// A SPIFFE id may end with `/*`, and a DNS name may begin with `*.`.
    let pattern: String
    /// One of them must have issued the certificate, directly or not. Empty for any in the CA file.
    let authorities: [Authority]
    let principal: Principal

    var description: String { "line \(line) (\(kind.rawValue)=\(pattern))" }

    var isWildcard: Bool { kind != .cn && pattern.contains("*") }

    func matches(_ name: String) -> Bool {
        // By bytes: Swift takes some different texts for equal.
        let (name, pattern) = (Array((kind == .dns ? name.lowercased() : name).utf8), Array(pattern.utf8))
        guard isWildcard else { return name == pattern }
        guard name.count >= pattern.count else { return false }
        guard kind == .dns else { return name.starts(with: pattern.dropLast()) && Self.isSPIFFE(name) }
        return name.drop { $0 != UInt8(ascii: ".") }.elementsEqual(pattern.dropFirst())
    }

    /// Whether a text is a SPIFFE id of a workload. It cannot have escapes or `..`, so a prefix means what it says.
    private static func isSPIFFE(_ bytes: [UInt8]) -> Bool {
        guard bytes.starts(with: "spiffe://".utf8) else { return false }
        let parts = bytes.dropFirst(9).split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        return parts.count > 1 && parts.allSatisfy { isWord($0) && !$0.allSatisfy { $0 == UInt8(ascii: ".") } }
    }

    private static func isWord(_ bytes: some Collection<UInt8>) -> Bool {
        bytes.allSatisfy { (0x61...0x7A).contains($0 | 0x20) || (0x30...0x39).contains($0) || "._-".utf8.contains($0) }
    }
}

// MARK: Parsing

extension IdentityRule {
    private struct Problem: Error {
        let text: String
        init(_ text: String) { self.text = text }
    }

    /// - Throws: ``RaftError/Code/transport``, naming the line and what is wrong with it.
    static func all(in bytes: [UInt8], of file: IdentityFile) throws(RaftError) -> [IdentityRule] {
        var rules: [IdentityRule] = []
        var earlier: [String: [IdentityRule]] = [:]
        for (place, line) in text(of: bytes).split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
            .enumerated()
        {
            do throws(Problem) {
                let fields = try fields(of: line)
                guard !fields.isEmpty else { continue }
                let rule = try IdentityRule(fields, line: place + 1, cluster: file.cluster)
                let name = "\(rule.kind)=\(rule.pattern)"
                if let other = earlier[name]?.first(where: rule.contradicts) {
                    throw Problem(
                        "line \(other.line) makes \(name) \(other.principal) already; one name has one identity")
                }
                earlier[name, default: []].append(rule)
                rules.append(rule)
            } catch {
                throw RaftError(.transport, "identities file \(file.path), line \(place + 1): \(error.text)")
            }
        }
        return rules
    }

    private func contradicts(_ other: IdentityRule) -> Bool {
        principal != other.principal
            && (authorities.isEmpty || other.authorities.isEmpty
                || authorities.contains(where: other.authorities.contains))
    }

    /// Editors on Windows write UTF-16, or a mark in front.
    private static func text(of bytes: [UInt8]) -> String {
        guard bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) else {
            return String(decoding: bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0), as: UTF8.self)
        }
        let high = bytes[0] == 0xFE ? 0 : 1
        let units = stride(from: 2, to: bytes.count - 1, by: 2).map {
            UInt16(bytes[$0 + high]) << 8 | UInt16(bytes[$0 + 1 - high])
        }
        return String(decoding: units, as: UTF16.self)
    }

    private static func fields(of line: Substring) throws(Problem) -> [(key: String, value: String)] {
        var fields: [(key: String, value: String)] = []
        var rest = line.drop(while: \.isWhitespace)
        while let first = rest.first, first != "#" {
            let key = rest.prefix { $0 != "=" && !$0.isWhitespace }
            rest = rest.dropFirst(key.count).drop(while: \.isWhitespace)
            guard rest.first == "=" else {
                throw Problem("\"\(key.prefix(80))\" is not KEY=VALUE; put a value with spaces in double quotes")
            }
            rest = rest.dropFirst().drop(while: \.isWhitespace)
            let isQuoted = rest.first == "\""
            let value = isQuoted ? rest.dropFirst().prefix { $0 != "\"" } : rest.prefix { !$0.isWhitespace }
            guard !isQuoted || value.endIndex < rest.endIndex else {
                throw Problem("the quote after \(key)= is not closed")
            }
            guard !value.isEmpty else { throw Problem("\(key)= has no value") }
            fields.append((key.lowercased(), String(value)))
            rest = rest.dropFirst(value.count + (isQuoted ? 2 : 0)).drop(while: \.isWhitespace)
        }
        return fields
    }

    private init(_ fields: [(key: String, value: String)], line: Int, cluster: String) throws(Problem) {
        let keys = Kind.allCases.map(\.rawValue) + ["authority", "authority-file", "role", "name"]
        if let unknown = fields.first(where: { !keys.contains($0.key) }) {
            throw Problem("\"\(unknown.key.prefix(80))\" is none of \(keys.joined(separator: ", "))")
        }
        func only(_ keys: String...) throws(Problem) -> (key: String, value: String) {
            let found = fields.filter { keys.contains($0.key) }
            guard found.count == 1 else {
                throw Problem(
                    "a rule needs exactly one \(keys.map { $0 + "=" }.joined(separator: " or ")), not \(found.count)")
            }
            return found[0]
        }
        let subject = try only("spiffe", "cn", "dns")
        self.line = line
        kind = Kind(rawValue: subject.key) ?? .cn
        pattern = kind == .dns ? subject.value.lowercased() : subject.value
        authorities = fields.compactMap {
            $0.key == "authority" ? .named($0.value) : $0.key == "authority-file" ? .file($0.value) : nil
        }
        let (roleName, name) = (try only("role").value, try only("name").value)
        guard let role = CertificateRole(rawValue: roleName) else {
            throw Problem(
                "role=\(roleName) is none of \(CertificateRole.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        do throws(RaftError) { principal = try Principal(cluster: cluster, certificateRole: role, name: name) } catch {
            throw Problem(error.message)
        }
        try check()
    }

    private func check() throws(Problem) {
        switch kind {
        case .spiffe:
            guard Self.isSPIFFE(Array((pattern.hasSuffix("/*") ? pattern.dropLast() + "x" : pattern[...]).utf8)) else {
                throw Problem("\"\(pattern)\" is not spiffe://DOMAIN/PATH, whose last part may be *")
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
        guard !isWildcard || principal.role != .peer else {
            throw Problem("a rule for a node cannot have *: one name is one node")
        }
    }
}
