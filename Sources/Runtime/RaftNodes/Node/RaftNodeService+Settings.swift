internal import RaftCommandLine
internal import RaftStorage

extension RaftNodeService {
    /// Opens a node with the environment variables of `serve`, for a program that has its own `main`.
    ///
    /// ```swift
    /// let raft = try await RaftNodeService(machine: Votes())
    /// let web = makeServer(votes: raft.node)
    /// try await ServiceGroup(services: [raft, web], gracefulShutdownSignals: [.sigterm, .sigint], logger: logger).run()
    /// ```
    ///
    /// The service reports its start to systemd, and reloads on SIGHUP unless `changesProcess` is false. The log and the other
    /// signals are the program's, so `RAFT_LOG_LEVEL`,
    /// `RAFT_LOG_FORMAT` and `RAFT_STOP_ON_EOF` do not apply. `RAFT_WITNESS=1` needs a `WitnessMachine`.
    ///
    /// - Parameters:
    ///   - machine: the replicated state, as it is before the first command.
    ///   - flags: have precedence over the variables.
    ///   - configure: changes the defaults, as `NodeProgram.configure(options:node:)` does.
    ///   - logger: hears what the node has to say, and of variables that have no effect.
    /// - Throws: `RaftError.Code.invalidConfiguration` for a setting that is missing, misspelled or wrong, or the errors of a
    ///   start that `withRaftNode` lists.
    public convenience init(
        machine: sending Machine, flags: NodeFlags = NodeFlags(),
        configure: (_ options: inout NodeOptions<Machine>, _ node: inout Configuration) -> Void = { _, _ in },
        logger: Logger = Logger(label: "raft")
    ) async throws(RaftError) {
        let plan = try Self.plan(SettingValues(flags: flags.given), configure)
        for warning in SettingValues.misspelled(Console.variableNames, for: .program, program: nil) {
            logger.warning("\(warning)")
        }
        // The unit of a bundle reloads by this signal, and systemd does not restart a process that has died of it.
        let signals = plan.serve.process.changesProcess ? Signals([.hangUp]) : nil
        try await self.init(plan.serve.process, machine: machine, plan.clients, logger: logger) { durable in
            Systemd.reportStart(logger: logger)
            guard let signals else { return }
            for await _ in signals.events { durable.reload("SIGHUP") }
        }
        durable.report(plan.gauges)
    }

    static func plan(_ values: SettingValues, _ defaults: (inout NodeOptions<Machine>, inout Configuration) -> Void)
        throws(RaftError) -> NodePlan<Machine>
    {
        let plan: NodePlan<Machine>
        do { plan = try NodePlan(values, defaults: defaults) } catch {
            throw RaftError(.invalidConfiguration, error.message)
        }
        guard !plan.isWitness || Machine.self is WitnessMachine.Type else {
            throw RaftError(
                .invalidConfiguration,
                "RAFT_WITNESS is set, but a witness holds no \(Machine.self); pass WitnessMachine() on this member")
        }
        return plan
    }
}
