internal import Raft

/// The contents of an ``IdentityFile``. Pure.
struct IdentityRules: Hashable, Sendable {
    private(set) var rules: [IdentityRule] = []
    private(set) var scopes: [AuthorityScope] = []

    init() {}

    /// - Throws: ``RaftError/Code/transport``, naming the line and what is wrong with it.
    init(_ bytes: [UInt8], of file: IdentityFile) throws(RaftError) {
        var earlier: [String: [IdentityRule]] = [:]
        let lines = Self.text(of: bytes).split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (number, text) in zip(1..., lines) {
            do throws(IdentityLine.Problem) {
                let line = try IdentityLine(text, number: number, path: file.path)
                guard !line.isEmpty else { continue }
                guard !line.has("issues") else {
                    scopes.append(try AuthorityScope(line))
                    continue
                }
                let rule = try IdentityRule(line, cluster: file.cluster)
                let name = "\(rule.kind)=\(rule.pattern)"
                if let other = earlier[name]?.first(where: rule.contradicts) {
                    throw IdentityLine.Problem(
                        "line \(other.line) makes \(name) \(other.uri) already; one name has one identity")
                }
                earlier[name, default: []].append(rule)
                rules.append(rule)
            } catch {
                throw RaftError(.transport, "identities file \(file.path), line \(number): \(error.text)")
            }
        }
    }

    /// The paths after `authority-file=`.
    var authorityFiles: Set<String> {
        let names = rules.flatMap(\.authorities) + scopes.flatMap(\.authorities)
        return Set(names.compactMap { if case .file(let path) = $0 { path } else { nil } })
    }

    /// Whether a file is meant to have scopes, even if it has errors.
    static func mentionsScopes(_ bytes: [UInt8]) -> Bool {
        text(of: bytes).lowercased().split(whereSeparator: \.isNewline).contains { line in
            line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace).contains { $0.hasPrefix("issue") }
        }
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
}
