/// The kinds of fault that a run may have.
package struct FaultKinds: OptionSet, Hashable, Sendable, CustomStringConvertible {
    package let rawValue: Int
    package init(rawValue: Int) { self.rawValue = rawValue }
    package static let crashes = FaultKinds(rawValue: 1)
    package static let powerFailures = FaultKinds(rawValue: 2)
    package static let partitions = FaultKinds(rawValue: 4)
    package static let clogs = FaultKinds(rawValue: 8)
    package static let transfers = FaultKinds(rawValue: 16)
    package static let pauses = FaultKinds(rawValue: 32)
    /// Writes and syncs that fail, and full disks.
    package static let diskErrors = FaultKinds(rawValue: 64)
    /// Disks that are slow, or do not respond for a while.
    package static let slowDisks = FaultKinds(rawValue: 128)
    /// Flipped bits, on so few nodes that every committed entry keeps an intact copy.
    package static let rot = FaultKinds(rawValue: 256)
    package static let drift = FaultKinds(rawValue: 512)
    /// Flipped bits on any number of nodes. The nodes may stop, but must never return wrong data. Liveness is
    /// checked only if enough nodes are left intact.
    package static let rotEverywhere = FaultKinds(rawValue: 1024)
    /// Members that restart with an empty disk, on as few nodes as for ``rot``.
    package static let lostDisks = FaultKinds(rawValue: 2048)
    /// State machines that throw errors.
    package static let machineFailures = FaultKinds(rawValue: 4096)
    /// Members that are added and removed.
    package static let churn = FaultKinds(rawValue: 8192)
    /// Snapshots that are built and sent at any moment. Not a fault, but rarely so frequent in practice.
    package static let snapshots = FaultKinds(rawValue: 16384)
    /// Several faults within moments, of any kind that a cluster must survive. See `FaultSequences`.
    package static let strokes = FaultKinds(rawValue: 32768)
    /// Whole zones that are cut off, lose power or become slow, and connections between two zones that break in one
    /// direction. Only in runs with zones.
    package static let zones = FaultKinds(rawValue: 65536)

    private static let names: [(FaultKinds, String)] = [
        (.crashes, "crashes"), (.powerFailures, "power failures"), (.partitions, "partitions"), (.clogs, "clogs"),
        (.transfers, "transfers"), (.pauses, "pauses"), (.diskErrors, "disk errors"), (.slowDisks, "slow disks"),
        (.rot, "rot"), (.drift, "drift"), (.rotEverywhere, "rot everywhere"),
        (.lostDisks, "lost disks"), (.machineFailures, "machine failures"), (.churn, "members that come and go"),
        (.snapshots, "snapshots"), (.strokes, "strokes"), (.zones, "zones"),
    ]
    /// Returns the kind with this name in ``description``.
    package static func named(_ name: Substring) -> FaultKinds? { names.first { $0.1 == name }?.0 }
    package var description: String {
        let list = Self.names.filter { contains($0.0) }.map(\.1).joined(separator: ", ")
        return list.isEmpty ? "none" : list
    }
}
