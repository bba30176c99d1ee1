package import RaftStorage

/// Looks up settings: first the flag, then its environment variable.
package struct SettingValues {
    /// By their flags. A switch that is set has the value 1.
    let flags: [String: String]
    let environment: (String) -> String?
    /// The variables that have a value, ours or not.
    private let names: [String]

    /// With the environment of this process.
    package init(flags: [String: String] = [:]) {
        self.init(flags: flags, names: VariableSpelling.namesInUse, environment: Console.environment)
    }

    package init(flags: [String: String] = [:], names: [String] = [], environment: @escaping (String) -> String?) {
        self.flags = flags
        self.names = names
        self.environment = environment
    }

    /// Refuses a variable that resembles a setting. A required one needs no such check, because it would be missing.
    func checkSpelling(for kind: NodeStart.Starter) throws(Failure) {
        let optional = SettingTable.settings(of: kind).filter { !$0.isRequired }
        let flagged = Set(flags.keys.map(Setting.variable(of:)))
        try VariableSpelling.check(names, against: optional.map(\.variable), flagged: flagged)
    }

    /// Other variables of nodes merely have no effect on a host. With this one, a machine would get data that is not meant for it.
    func checkIsNoWitness() throws(Failure) {
        let variable = Setting.variable(of: "--witness")
        guard let text = Console.setting(environment(variable)), try Console.isOn(text, variable: variable) else {
            return
        }
        throw Failure(.usage, "\(variable) is set, but a host cannot be a witness, and would get data; unset it")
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
    /// Unless it resembles one, that is no error: it may be the program's own, or a setting of another release.
    ///
    /// - Parameter program: nil if it has no `serve` command.
    package static func misspelled(
        _ variables: some Sequence<String>, for kind: NodeStart.Starter, program: String? = "raft"
    ) -> [String] {
        let prefix = "RAFT_"
        let known = SettingTable.settings(of: kind).map { String($0.variable.dropFirst(prefix.count)) }.sorted()
        let list = program.map { "`\($0) serve --help` lists them" } ?? "docs/reference/settings.md lists them"
        let ofClients = VariableSpelling.ofClients
        return variables.filter { $0.hasPrefix(prefix) && !ofClients.contains($0) }.sorted().compactMap { variable in
            let name = String(variable.dropFirst(prefix.count))
            guard !known.contains(name), !VariableSpelling.isOfKubernetes(variable) else { return nil }
            let advice = SimilarName.closest(to: name, known).map { "did you mean \(prefix)\($0)?" }
            return "\(variable) is not a setting and has no effect; \(advice ?? list)"
        }
    }
}
