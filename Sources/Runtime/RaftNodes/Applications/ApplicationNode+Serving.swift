internal import RaftProcess

extension ApplicationNode: ServingNode, HostedNode {
    package static func make(
        _ configuration: Configuration, on loop: any Loop, _ system: ProcessSystem, logger: Logger,
        makeNode: (Configuration) throws(RaftError) -> RaftNode<HostedApplication<Machine>>
    ) throws(RaftError) -> ApplicationNode {
        try ApplicationNode(
            configuration, on: loop, wallClock: { LeaderTime(sinceEpoch: system.wallClock()) },
            logger: logger, makeNode: makeNode)
    }

    package static func outline(
        initial: HostedApplication<Machine>?, version: UInt32, build: String, start: ReleaseOutline.Start
    ) -> ReleaseOutline {
        ReleaseOutline(
            application: Machine.self, initial: initial?.application, version: version, build: build, start: start)
    }

    package var problem: String? { agendaStatus?.problems.first }

    package func adminServices(_ shared: SharedServices, scope: String) -> MachineServices {
        let agenda = AgendaService(
            node: self, audit: shared.audit, loop: shared.thread(named: "raft-agenda"), scope: scope)
        var services = MachineServices()
        services.admin = agenda.table
        services.application = { agenda.status }
        services.gauges = { self.gauges }
        return services
    }
}
