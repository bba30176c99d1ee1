internal import RaftCommandLine
internal import RaftProcess
internal import RaftStorage

/// A program's `serve` command.
enum ServedMember<Program: NodeProgram>: ServedProcess {
    static var kind: NodeStart.Starter { .program }

    static func run(_ values: SettingValues) async throws {
        let logger = LogSettings.start(values, bootstrap: Program.bootstrapLogging)
        let plan = try NodePlan(values, defaults: Program.configure)
        var settings = plan.serve.process
        settings.endsAfterHang = true
        if let path = Console.environment(DevRecorder.variable), settings.node.comparesCodableStates, !plan.isWitness {
            settings.node.environment.applyObserver = try DevRecorder(
                member: "node \(settings.node.id)", path: path, logger: logger)
        }
        let process = ProgramProcess(plan.serve, logger: logger)
        try await process.run {
            if plan.isWitness {
                try await serve(process, settings, ClientRules(), nil, machine: { WitnessMachine() }, work: { _ in })
            } else {
                try await serve(
                    process, settings, plan.clients, plan.gauges, machine: { Program() },
                    work: { try await Program.run(on: $0) })
            }
        }
    }

    private static func serve<Machine>(
        _ process: ProgramProcess, _ settings: ProcessSettings, _ clients: ClientRules<Machine>,
        _ gauges: NodeOptions<Machine>.Gauges?,
        machine: @escaping @Sendable () -> sending Machine,
        work: @escaping @Sendable (RaftNode<Machine>) async throws -> Void
    ) async throws {
        let durable = try await process.start {
            try await DurableNode.open(settings, machine: machine(), clients, logger: process.logger)
        }
        durable.report(gauges)
        try await durable.run { node in
            let served = ProgramProcess.Served {
                try await work(node)
            } reload: { cause in
                durable.reload(cause)
            } untilReady: { timeout in
                try await node.describeLeader(within: timeout)
            } onOverdue: {
                // Only a new process can replace a node that has ended. One that still runs will probably be killed.
                if node.status.role == .stopped { Console.leave(1) }
                node.leadership.transfer(to: nil) { _ in }
            }
            try await process.serve(served)
        }
    }
}
