package import Logging
package import Raft

/// Stands in for a host of actors whose directory is damaged, and finds out whether it may set that aside: every group must
/// have a leader that a quorum confirms, and a majority of other voters that hold all its entries. It needs no file.
package final class DamagedHost: HostConnectionsOwner, @unchecked Sendable {
    // @unchecked: belongs to its loop.
    private let connections: HostConnections
    private let reason: String
    private let agreed: @Sendable () -> Void
    /// The groups that may still need this host's data.
    private var open: Set<String>
    private var asked: Set<String> = []

    /// - Parameter agreed: called on the loop once no group needs the data.
    package init(
        _ layout: GroupLayout, template: Configuration, hosts: [NodeID: String], network: any HostNetwork,
        on loop: any Loop, reason: String, logger: Logger, agreed: @escaping @Sendable () -> Void
    ) {
        connections = HostConnections(
            template.id, hosts: hosts, zone: template.zone, timers: HostTimers(template), network, on: loop,
            logger: logger)
        (connections.beat.isStalled, connections.beat.isDraining) = (true, true)
        connections.joinsDrill = template.joinsDrill
        if template.joinsDrill { connections.beat.generation = .awaitingDrill }
        connections.beat.serviceVersion = template.applicationVersion
        connections.beat.groupCount = layout.names.count
        (open, self.reason, self.agreed) = (Set(layout.names), reason, agreed)
    }

    package func start() {
        connections.loop.post(
            Block { [self] in
                connections.start(self)
                tick()
            })
    }

    package func stop(_ done: @escaping @Sendable () -> Void) {
        connections.loop.post(
            Block { [self] in
                connections.stop()
                done()
            })
    }

    private func tick() {
        guard connections.owner != nil else { return }
        connections.tick()
        for name in open.subtracting(asked).sorted().prefix(32) { check(name) }
        connections.loop.after(connections.timing.heartbeatInterval, Block { [self] in tick() })
    }

    private func check(_ name: String) {
        asked.insert(name)
        @Sendable func end(isSafe: Bool) {
            asked.remove(name)
            if isSafe, open.remove(name) != nil, open.isEmpty { agreed() }
        }
        connections.askAll(.inquire, name) { [self] reports, _ in
            guard let leader = EndingRules.leader(in: reports)?.host else { return end(isSafe: false) }
            connections.ask(leader, .confirm, name) { [self] result in
                guard case .success(let confirmed) = result else { return end(isSafe: false) }
                connections.askAll(.inquire, name) { reports, _ in end(isSafe: Self.majorityHolds(confirmed, reports)) }
            }
        }
    }

    private static func majorityHolds(_ confirmed: GroupReport, _ reports: Reports) -> Bool {
        guard let configuration = confirmed.configuration else { return false }
        let count = reports.count { host, report in
            configuration.isVoter(host) && configuration.member(host)?.incarnation == report.incarnation
                && report.stopReason == nil && report.last >= confirmed.last
        }
        return count * 2 > configuration.voters.count
    }

    // MARK: For the connections

    func transport(for hello: Hello) -> Result<ReplicaTransport, LinkEnd> { .failure(LinkEnd(reason)) }
    func heardDeleted(_ transport: ReplicaTransport) {}
    func isSuperseded(_ hello: Hello) -> Bool { false }
    func heardSuperseded(_ transport: ReplicaTransport) {}
    func met(_ hello: Hello, on transport: ReplicaTransport) {}
    func heard(_ beat: HostBeat, from host: NodeID) -> Bool { true }

    func heard(of other: HostGeneration, from host: NodeID, mayJoin: Bool) -> Bool {
        guard mayJoin, other.id > connections.beat.generation.id else { return false }
        // Without the list of those that it supersedes: a host that knows nothing stops nobody.
        connections.beat.generation = HostGeneration(id: other.id)
        return true
    }

    func serve(_ request: GroupRequest, _ group: String, answer: @escaping HostConnections.Answer) {
        answer(.failure(RaftError(.transport, "host \(connections.me) does not run: \(reason)")))
    }
}
