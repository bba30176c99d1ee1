package import ArgumentParser
package import RaftStorage

/// A choice of flags from ``SettingTable``.
package protocol FlagChoice: Sendable {
    static var kind: NodeStart.Starter { get }
    /// Those that this kind of process has elsewhere, but that would do nothing here.
    static var omittedFlags: Set<String> { get }
}

extension FlagChoice {
    package static var omittedFlags: Set<String> { [] }
}

/// What a ``ServeCommand`` runs.
package protocol ServedProcess: FlagChoice {
    static var configuration: CommandConfiguration { get }
    static func run(_ values: SettingValues) async throws
}

extension ServedProcess {
    package static var configuration: CommandConfiguration {
        let isServer = kind == .server
        var paragraphs = [
            """
            Each setting can be given as a flag or as the environment variable in brackets; the flag has precedence. An empty \
            data directory needs --bootstrap and --members, or --join. Later starts need neither --bootstrap nor --join.
            """,
            """
            The certificate, key, authorities and revocation lists are reloaded when their files change, and on SIGHUP. \
            SIGHUP also opens the \(isServer ? "files of --trace and" : "file of") --audit again.
            """,
        ]
        // A program may log elsewhere.
        if isServer { paragraphs += ["The log is written to standard error.", Failure.exitCodeHelp] }
        return CommandConfiguration(
            commandName: "serve",
            abstract: "Run one \(kind == .host ? "host" : "node") of a cluster until SIGTERM or SIGINT.",
            discussion: paragraphs.joined(separator: "\n\n"))
    }
}

/// A `serve` command, with the flags of ``SettingTable``.
package struct ServeCommand<Process: ServedProcess>: AsyncParsableCommand, CustomReflectable {
    package static var configuration: CommandConfiguration { Process.configuration }

    /// See ``SettingValues/flags``.
    package private(set) var flags: [String: String] = [:]

    package init() {}

    package init(from decoder: any Decoder) throws { flags = try Process.readFlags(from: decoder) }

    package var customMirror: Mirror { Mirror(self, children: Process.optionGroups) }

    package func run() async throws { try await Process.run(SettingValues(flags: flags)) }
}

// ArgumentParser finds options by reflection and reads them by decoding. These do both from the table. They are no option
// group of their own, because each level of groups triples the time of parsing.
extension FlagChoice {
    /// One for each section of the table.
    package static var optionGroups: [Mirror.Child] {
        func group<Section: SettingSection>(_: Section.Type) -> Mirror.Child {
            (Section.title, OptionGroup<SectionFlags<Section, Self>>(title: Section.title))
        }
        return SettingTable.sections.map { group($0) }
    }

    package static func readFlags(from decoder: any Decoder) throws -> [String: String] {
        let container = try decoder.container(keyedBy: Name.self)
        func read<Section: SettingSection>(_: Section.Type) throws -> [String: String] {
            let key = Name(stringValue: Section.title)
            return try container.decode(OptionGroup<SectionFlags<Section, Self>>.self, forKey: key).wrappedValue.flags
        }
        var flags: [String: String] = [:]
        for section in SettingTable.sections { flags.merge(try read(section)) { $1 } }
        return flags
    }
}

private struct SectionFlags<Section: SettingSection, Process: FlagChoice>: ParsableArguments, CustomReflectable {
    private static var settings: [Setting] {
        Section.settings.filter { $0.scope.contains(Process.kind) && !Process.omittedFlags.contains($0.flag) }
    }

    private(set) var flags: [String: String] = [:]

    init() {}

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: Name.self)
        for setting in Self.settings {
            let name = Name(stringValue: setting.flag)
            flags[setting.flag] =
                setting.value.name == nil
                ? try container.decode(Flag<Bool>.self, forKey: name).wrappedValue ? "1" : nil
                : try container.decode(Option<String?>.self, forKey: name).wrappedValue
        }
    }

    var customMirror: Mirror {
        let children = Self.settings.map { setting -> Mirror.Child in
            let name = NameSpecification.customLong(String(setting.flag.dropFirst(2)))
            let text =
                setting.help(for: Process.kind)
                + (setting.shownDefault(for: Process.kind).map { " Default: \($0)." } ?? "")
            guard let value = setting.value.name else {
                return (
                    setting.flag,
                    Flag(wrappedValue: false, name: name, help: ArgumentHelp("\(text)  [\(setting.variable)=1]"))
                )
            }
            return (
                setting.flag,
                Option<String?>(name: name, help: ArgumentHelp("\(text)  [\(setting.variable)]", valueName: value))
            )
        }
        return Mirror(self, children: children)
    }
}

private struct Name: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
}
