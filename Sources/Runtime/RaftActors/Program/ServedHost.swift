internal import RaftCommandLine
internal import RaftStorage

/// A program's `serve` command.
enum ServedHost<Program: ActorProgram>: ServedProcess {
    static var kind: NodeStart.Starter { .host }

    static func run(_ values: SettingValues) async throws {
        let logger = LogSettings.start(values, bootstrap: Program.bootstrapLogging)
        let plan = try HostPlan(values, defaults: Program.configure, version: Program.version)
        let devFile = Console.environment(DevRecorder.variable)
        var settings = plan.serve.process
        settings.node.environment.rehearsesRecentEntries = devFile == nil
        let process = ProgramProcess(plan.serve, logger: logger)
        let callFile = settings.node.comparesCodableStates ? devFile : nil
        let recorder = try callFile.map {
            try DevRecorder(member: "host \(settings.node.id)", path: $0, logger: logger)
        }
        let observer: @Sendable (String) -> (any ActorObserver)? = { recorder?.observer(of: $0) }
        try await process.run {
            try await withActorHost(
                Program.self, settings, plan.host, on: TLSPlatform(), logger: logger, observer: observer
            ) { host in
                try await process.serve(served(host))
            }
        }
    }

    private static func served(_ host: ActorHost<Program>) -> ProgramProcess.Served {
        ProgramProcess.Served {
            try await Program.run(on: host)
        } reload: { cause in
            host.raft.reload(cause)
        } untilReady: { timeout in
            try await host.untilReady(within: timeout)
            return "every group has a leader"
        } beginStop: {
            // When `run(on:)` is cancelled, it may close what the handlers use. Their failures then must not count.
            host.raft.applications.endEffects()
        }
    }
}
