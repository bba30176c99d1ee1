package import RaftStorage

/// Looks up settings: first the flag, then its environment variable.
package struct SettingValues {
    /// By their flags. A switch that is set has the value 1.
    let flags: [String: String]
    let environment: (String) -> String?

    package init(flags: [String: String] = [:], environment: @escaping (String) -> String? = Console.environment) {
        (self.flags, self.environment) = (flags, environment)
    }

    /// Nil if the setting is not given, or is a switch that is off.
    func given(_ setting: Setting) throws(Failure) -> Setting.Given? {
        let (flag, variable) = (setting.flag, setting.variable)
        let text = flags[flag] ?? Console.setting(environment(variable))
        if setting.isRequired, text?.isEmpty != false {
            throw Failure(.usage, "\(flag) is missing; add it, or set \(variable)")
        }
        guard let text else { return nil }
        if setting.value.name == nil, try !Console.isOn(text, variable: variable) { return nil }
        return Setting.Given(text: text, flag: flag, source: flags[flag] == nil ? variable : flag)
    }

    /// Returns a warning for each environment variable with our prefix that is no setting, and so has no effect.
    ///
    /// It is no error: a setting of another release has to be ignored, and Kubernetes sets variables such as `RAFT_PORT`.
    ///
    /// - Parameter program: nil if it has no `serve` command.
    package static func misspelled(
        _ variables: some Sequence<String>, for kind: NodeStart.Starter, program: String? = "raft"
    ) -> [String] {
        let prefix = "RAFT_"
        let known = SettingTable.settings(of: kind).map { String($0.variable.dropFirst(prefix.count)) }.sorted()
        let list = program.map { "`\($0) serve --help` lists them" } ?? "docs/reference/settings.md lists them"
        let ofClients = ["RAFT_CONTEXT", "RAFT_CODED_JSON"]
        return variables.filter { $0.hasPrefix(prefix) && !ofClients.contains($0) }.sorted().compactMap { variable in
            let name = String(variable.dropFirst(prefix.count))
            let words = name.split(separator: "_")
            let isOfKubernetes = words.contains("PORT") || words.suffix(2) == ["SERVICE", "HOST"]
            guard !known.contains(name), !isOfKubernetes else { return nil }
            let advice = SimilarName.closest(to: name, known).map { "did you mean \(prefix)\($0)?" }
            return "\(variable) is not a setting and has no effect; \(advice ?? list)"
        }
    }
}
