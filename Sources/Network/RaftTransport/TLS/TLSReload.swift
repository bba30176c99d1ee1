internal import Raft

/// Chooses the changed files to load: as many as fit together.
///
/// Invariant: without a failure, a process starts with the same files, unless they revoke its own certificate.
struct TLSReload {
    /// Nil if nothing can be loaded.
    private(set) var material: TLSMaterial?
    private(set) var failure: RaftError?

    init(_ reading: TLSReading, _ files: TLSFiles, replacing old: TLSMaterial) {
        let changes = reading.contents.changes(since: old.contents)
        var problems = reading.problems
        // A certificate or list in use that has expired must not block the other files.
        lazy var present = (try? TLSCheck(old.contents, files, runningAs: old.principal))?.problems.map(\.cause) ?? []
        var refused = changes
        for kept in Self.subsets(of: changes) where kept.isEmpty || kept != changes {
            do throws(RaftError) {
                let contents = reading.contents.keeping(kept, of: old.contents)
                let checked = try TLSCheck(contents, files, runningAs: old.principal)
                if kept.isEmpty { problems += checked.problems.map(\.text) }
                // Without its scope or its rule, a new authority could issue members and administrators.
                let lacksRules = reading.lacksRules || kept.contains(.rules)
                if lacksRules, contents.rules.scopes.isEmpty, contents.addsAuthorities(to: old.contents) { continue }
                guard problems.isEmpty || !changes.isEmpty,
                    checked.problems.isEmpty || Set(checked.problems.map(\.cause)).isSubset(of: present)
                else { continue }
                let candidate = try TLSMaterial(files, checked)
                if let objection = candidate.objection(toReplacing: old.chain, files) {
                    if !problems.contains(objection) { problems.append(objection) }
                    continue
                }
                material = candidate
                refused = kept
                break
            } catch {
                if kept.isEmpty { problems.append(error.message) }
            }
        }
        if !refused.isEmpty {
            problems.append("not loaded: " + refused.compactMap { $0.path(in: files) }.joined(separator: ", "))
        }
        failure = problems.isEmpty ? nil : RaftError(problems: problems)
    }

    /// Returns the choices of parts to leave out: few before many, and later parts before earlier ones. Beyond six
    /// parts, the rest is left out singly or together, which bounds the work.
    private static func subsets(of parts: [TLSContents.Part]) -> [[TLSContents.Part]] {
        let rest = Array(parts.dropFirst(6))
        var all = [[]] + rest.map { [$0] } + (rest.count > 1 ? [rest] : [])
        for part in parts.prefix(6).reversed() { all += all.map { [part] + $0 } }
        return all.sorted { $0.count < $1.count }
    }
}
