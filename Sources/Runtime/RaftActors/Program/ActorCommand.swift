internal import RaftCommandLine

struct ActorCommand<Program: ActorProgram>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "actor", abstract: "List, show, call and export actors.",
            subcommands: [
                ActorList<Program>.self, ActorShow<Program>.self, ActorSend<Program>.self, ActorExport<Program>.self,
            ])
    }
}

/// The options of each `actor` command, which mean what they do for `raft`.
struct ActorOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The cluster's context file, or a directory that contains it as context.json.",
            discussion: "Default: $RAFT_CONTEXT, else ./raft-dev/context.json, else /etc/raft/context.json.",
            valueName: "file"))
    var context: String?

    @Option(
        help: ArgumentHelp(
            "The time to try each call: a number and ms, s, m, h or d, such as 500ms. Default: 5s.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var timeout = TimeArgument(.seconds(5))

    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func loadContext() throws(Failure) -> ClusterContext { try .ofService(at: ClusterContext.path(context)) }

    /// Runs `body` with the context's `admin` certificate.
    func withInspector<Service, Value>(
        of _: Service.Type, _ body: (ActorInspector<Service>) async throws -> Value
    ) async throws -> Value {
        let context = try loadContext()
        let router = CallRouter(
            inspecting: context.endpoints, tls: try context.tls(.admin).context, timeout: timeout.duration)
        let inspector = try ActorInspector<Service> { router }
        return try await withClosing(inspector, body) { await inspector.close() }
    }
}

extension ActorService {
    /// - Parameter id: nil to check only the kind.
    static func checkArguments(kind: String, id: String?) throws(Failure) {
        do throws(RaftError) {
            if let id { try check(kind: kind, id: id) } else { _ = try actorType(named: kind) }
        } catch {
            let subject = id.map { ActorNames.actor(kind, $0) } ?? ActorNames.shown(name: kind)
            throw Failure(.usage, "\(subject): \(error.message)")
        }
    }
}
