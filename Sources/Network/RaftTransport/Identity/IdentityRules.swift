internal import Raft

/// The contents of an ``IdentityFile``. Pure.
struct IdentityRules: Hashable, Sendable {
    private(set) var rules: [IdentityRule] = []
    private(set) var scopes: [AuthorityScope] = []

    init() {}

    /// - Throws: ``RaftError/Code/transport``, naming the line and what is wrong with it.
    init(_ text: String, of file: IdentityFile) throws(RaftError) {
        var earlier: [String: [IdentityRule]] = [:]
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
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

    var namesAuthorities: Bool { !scopes.isEmpty || rules.contains { !$0.authorities.isEmpty } }
}
