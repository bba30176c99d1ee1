/// What `--profile` chooses: a ``SimulationProfile/Name``, `application`, which has the faults of `keyvalue`,
/// `batches`, which has those of `swarm`, `hosts` for a ``HostSimulation``, `repairs` for a ``RepairSimulation``,
/// `lasting` for a ``LastingSimulation``, `slips` for a ``SlipSimulation``, `seals` for a ``SealSimulation``, `overload` for an
/// ``OverloadSimulation``, `maintenance` for a `MaintenanceSimulation`, `routine` and `routine-crashes` for a `RoutineSimulation`, or the focus of a
/// `ServiceSimulation`.
package struct RunKind: RawRepresentable, CaseIterable, Hashable, Sendable {
    package let name: SimulationProfile.Name
    package let rawValue: String

    package static let swarm = RunKind(.swarm)
    package static let disk = RunKind(.disk)
    package static let churn = RunKind(.churn)
    package static let keyvalue = RunKind(.keyvalue)
    package static let application = RunKind(.keyvalue, "application")
    package static let batches = RunKind(.swarm, "batches")
    package static let hosts = RunKind(.calm, "hosts")
    package static let repairs = RunKind(.calm, "repairs")
    package static let slips = RunKind(.calm, "slips")
    package static let seals = RunKind(.calm, "seals")
    package static let overload = RunKind(.calm, "overload")
    package static let divergence = RunKind(.calm, "divergence")
    package static let placement = RunKind(.calm, "placement")
    package static let traps = RunKind(.calm, "traps")
    package static let messages = RunKind(.calm, "messages")
    package static let service = RunKind(.calm, "service")
    package static let links = RunKind(.calm, "links")
    package static let mistakes = RunKind(.calm, "mistakes")
    package static let operations = RunKind(.calm, "operations")
    package static let restores = RunKind(.calm, "restores")
    package static let maintenance = RunKind(.calm, "maintenance")
    package static let lasting = RunKind(.calm, "lasting")
    package static let routine = RunKind(.calm, "routine")
    package static let routineCrashes = RunKind(.calm, "routine-crashes")
    private static let campaigns = [
        hosts, repairs, service, placement, traps, messages, links, mistakes, operations, maintenance, routine,
        routineCrashes, lasting, slips, restores, seals, divergence, overload,
    ]
    package static let allCases =
        SimulationProfile.Name.allCases.map { RunKind($0) }
        + [application, batches] + campaigns

    /// Whether a run depends on its seed alone.
    package var isCampaign: Bool { Self.campaigns.contains(self) }

    package init(_ name: SimulationProfile.Name, _ rawValue: String? = nil) {
        self.name = name
        self.rawValue = rawValue ?? name.rawValue
    }

    package init?(rawValue: String) {
        guard let kind = Self.allCases.first(where: { $0.rawValue == rawValue }) else { return nil }
        self = kind
    }
}
