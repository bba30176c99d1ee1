package import Logging
internal import NIOCore
package import Raft
package import RaftGroups
package import RaftProtocol
internal import RaftStorage
internal import RaftTransport

/// Everything around a ``GroupHost``: its directory, threads, listeners and certificates, administration and metrics.
package final class GroupServer<Machine: StateMachine>: Sendable {
    package let host: GroupHost<Machine>
    /// Yields the error after which the log cannot be written any more.
    package let failures: AsyncStream<RaftError>

    private let resources: HostResources
    private let threads: Threads
    private let listeners: Listeners
    private let directory: DataDirectory
    private let audit: AuditLog
    private let certificates: NodeCertificates
    private let activity = NodeActivity()
    private let logger: Logger
    private let scrubbing = Locked<Scrubbing?>(nil)
    private let auditCheck = Locked<RepeatedTask?>(nil)

    /// The threads that the groups share.
    private struct Threads {
        let disk = ThreadLoop(name: "raft-disk")
        let apply, reads, builds: WorkerPool

        init(timers: any Loop) {
            apply = WorkerPool(name: "raft-apply", threadCount: 4, timers: timers)
            reads = WorkerPool(name: "raft-reads", threadCount: 2, timers: timers)
            builds = WorkerPool(
                name: "raft-builds", threadCount: 2, isBackground: true, deadline: .seconds(30), timers: timers)
        }

        func stop() {
            for pool in [apply, reads, builds] { pool.stop() }
            disk.stop()
        }
    }

    /// Opens everything, and starts nothing yet. After an error nothing is left open.
    ///
    /// - Parameter settings: with the settings of every replica as those of its `start`.
    package init(
        _ settings: HostSettings, _ configuration: HostConfiguration, hosts: [NodeID: String], logger: Logger,
        machine: @escaping @Sendable (String) throws -> sending Machine
    ) async throws(RaftError) {
        var settings = settings
        settings.hasGroups = true
        var template = settings.start.settings
        if let path = settings.audit { try LineFile.check(path, of: AuditLog.contents) }
        let routes = try settings.routes(logger)
        try settings.check(addresses: hosts, areGiven: true, logger)
        let limits = NodeHost.fitToMachine(settings.limits, logger)
        let resources = HostResources()
        let loop = NIOLoop(resources.loops.node)
        let threads = Threads(timers: loop)
        let (failures, failed) = AsyncStream.makeStream(of: RaftError.self)
        var bound: Listeners?
        do throws(RaftError) {
            let listeners = try await Listeners(settings, routes, limits, resources.loops)
            bound = listeners
            let measured = activity.fileSystem(alsoTelling: listeners.metrics?.metrics)
            var generator = SystemRandomNumberGenerator()
            let directory = try DataDirectory.open(
                settings.directory, cluster: SharedLog.identity(of: template.cluster), node: template.id,
                mode: try settings.start.directoryMode(), fileSystem: measured, using: &generator)
            resources.keep { $0.directory = directory }
            if directory.isNew {
                logger.notice(
                    "made a new data directory \(directory.path). If host \(template.id) had replicas, `raft group list` shows them as missing; bring them back with `raft group replace-host \(template.id) \(template.id)`"
                )
            }
            let audit = try AuditLog(settings.audit, node: template.id, logger: logger, timers: loop)
            resources.keep { $0.audit = audit }
            listeners.onRefusal(audit.recordRefusal(ofConnectionFrom:_:))
            template.applyMarks = ApplyMarks.open(in: directory.path, hasGroups: true, logger: logger)
            let wire = HostWire(
                server: listeners.server, peerServer: listeners.peers, routes: routes,
                admitted: settings.acceptsUnlistedHosts ? nil : Set(hosts.keys), loop: loop, limits: settings.limits)
            let loops = GroupHost<Machine>.Loops(
                loop: loop, disk: threads.disk, preparation: resources.preparation, apply: threads.apply.makeLoop,
                reads: threads.reads.makeLoop, builds: threads.builds.makeLoop)
            host = try GroupHost(
                configuration, template: template, hosts: hosts, directory: directory,
                network: TLSHostNetwork(wire: wire),
                loops: loops, seed: generator.next(), logger: logger, machine: machine, failed: { failed.yield($0) })
            (self.listeners, self.directory, self.audit) = (listeners, directory, audit)
        } catch {
            await bound?.stop()
            threads.stop()
            await resources.close()
            throw error.advising(host: template.id)
        }
        self.logger = logger
        (self.resources, self.threads, self.failures) = (resources, threads, failures)
        certificates = NodeCertificates(routes, on: resources.certificates, logger: logger)
    }

    /// Returns once all replicas have started. Call ``close()`` in the end.
    package func start() async {
        let server = listeners.server
        let service = GroupService(
            host, audit: audit, certificates: certificates, worker: resources.certificates
        ) { [weak server, activity, directory] in server.map { activity.report($0, directory) } }
        server.serve(.admin, service.table)
        let tick = TimeAmount.milliseconds(Int64(AuditLog.tick / .milliseconds(1)))
        let task = resources.loops.node.scheduleRepeatedTask(initialDelay: tick, delay: tick) { [audit] _ in
            audit.check()
        }
        auditCheck.withLock { $0 = task }
        certificates.start { [audit, own = certificates.principal] in audit.recordReload(by: own, $0, isUsed: $1) }
        await withCheckedContinuation { started in host.start { started.resume() } }
        let started = Scrubbing(host.makeScrubber(), disk: threads.disk, logger: logger)
        scrubbing.withLock { $0 = started }
        listeners.metrics?.open(
            { nil }, server, certificates, directory, nil, started.adding { [host] in Self.gauges(host.status) })
        // Whether a group has a leader says little about one host.
        listeners.health?.open { [host] answer in
            let status = host.status
            answer(
                status.problem ?? status.stalledGroups.min().map { "the state machine of group \($0) applies nothing" })
        }
    }

    private static func gauges(_ status: HostStatus) -> [String: Double] {
        [
            "groups": status.groupCount, "groups_led": status.leaderCount, "groups_resting": status.restingCount,
            "groups_leaderless": status.leaderlessCount, "groups_stopped": status.stoppedCount,
            "hosts_unreachable": status.unreachableHosts.count, "host_is_draining": status.isDraining ? 1 : 0,
            "groups_stalled": status.stalledGroups.count, "groups_moving": status.moves.count,
            "host_is_stalled": status.problem == nil ? 0 : 1,
            "host_memory_bytes": status.memoryBytes, "log_live_bytes": status.liveLogBytes,
        ].mapValues(Double.init)
    }

    /// Hands the leaderships over, and closes everything. The directory can then be opened again.
    package func close() async {
        scrubbing.withLock { $0.take() }?.stop()
        await withCheckedContinuation { stopped in host.stop { stopped.resume() } }
        auditCheck.withLock { $0.take() }?.cancel()
        certificates.stop()
        await listeners.stop()
        threads.stop()
        await resources.close()
    }
}

extension GroupHost {
    /// Makes a change, and ends `call` with its result.
    package func make(_ change: GroupChange, within timeout: Duration, _ call: HostCall) {
        switch change {
        case .create(let name, let hosts): create(name, on: hosts, within: timeout, call)
        case .move(let name, let source, let target): move(name, from: source, to: target, within: timeout, call)
        case .delete(let name, let force): delete(name, force: force, within: timeout, call)
        case .forget(let host): forget(host: host, within: timeout, call)
        case .discard(let name): discard(name, within: timeout, call)
        case .recover(let name): recover(name, within: timeout, call)
        case .drain(let isWanted): drain(isWanted, within: timeout, call)
        }
    }
}
