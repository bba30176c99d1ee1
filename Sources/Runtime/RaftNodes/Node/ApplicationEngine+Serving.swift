internal import RaftProcess

extension ApplicationEngine: ServingEngine {
    package static func unfinishedEffects(of machine: HostedApplication<Machine>) -> [(effect: Any, id: EffectID)] {
        machine.unfinishedEffects.map { ($0.effect, $0.id) }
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
