package import ArgumentParser

extension ParsableArguments {
    /// Returns a warning for each environment variable with our prefix that is no setting, and so has no effect.
    ///
    /// It is no error: a setting of another release has to be ignored, and Kubernetes sets variables such as `RAFT_PORT`.
    package static func misspelled(_ variables: some Sequence<String>, program: String = "raft") -> [String] {
        let prefix = "RAFT_"
        let given = variables.filter { $0.hasPrefix(prefix) && $0 != "RAFT_CONTEXT" }
        if given.isEmpty { return [] }
        // The help names the variable of every option, but is slow to make.
        let known = Set(
            helpMessage(includeHidden: true, columns: 1000).split {
                !$0.isASCII || !($0.isUppercase || $0.isNumber || $0 == "_")
            }
            .filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) })
        return given.sorted().compactMap { variable in
            let name = String(variable.dropFirst(prefix.count))
            let words = name.split(separator: "_")
            let isOfKubernetes = words.contains("PORT") || words.suffix(2) == ["SERVICE", "HOST"]
            guard !known.contains(name), !isOfKubernetes else { return nil }
            let advice = SimilarName.closest(to: name, known.sorted()).map { "did you mean \(prefix)\($0)?" }
            return "\(variable) is not a setting and has no effect; \(advice ?? "`\(program) serve --help` lists them")"
        }
    }
}
