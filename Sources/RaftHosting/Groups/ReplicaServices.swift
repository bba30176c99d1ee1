internal import Raft
package import RaftGroups

/// What a host shows of the application in one replica.
package protocol ReplicaApplication: AnyObject, Sendable {
    var gauges: [String: Double] { get }
    /// What waits for an operator.
    var problem: String? { get }
}

/// The ``MachineServices`` of one replica. They are made at their first use, because most of many replicas get no calls.
package final class ReplicaServices: Sendable {
    package let application: (any ReplicaApplication)?
    private let make: @Sendable (_ forHosts: Bool) -> MachineServices
    private let made = Locked<[Bool: MachineServices]>([:])

    package init(
        of application: (any ReplicaApplication)? = nil,
        _ make: @escaping @Sendable (_ forHosts: Bool) -> MachineServices
    ) {
        (self.application, self.make) = (application, make)
    }

    /// - Parameter forHosts: whether the callers are the programs on hosts, to which no rule for clients applies.
    func own(forHosts: Bool = false) -> MachineServices {
        made.withLock { made in
            if let known = made[forHosts] { return known }
            let services = make(forHosts)
            made[forHosts] = services
            return services
        }
    }

    /// Adds up the counts of applications. Of times, it takes the largest.
    static func gauges(of all: some Sequence<ReplicaServices>) -> [String: Double] {
        var total: [String: Double] = [:]
        for (name, value) in all.lazy.flatMap({ $0.application?.gauges ?? [:] }) {
            total[name] = name.hasSuffix("_seconds") ? max(total[name] ?? value, value) : (total[name] ?? 0) + value
        }
        return total
    }
}

extension GroupHost.Group {
    package var services: ReplicaServices? { attachment as? ReplicaServices }
}
