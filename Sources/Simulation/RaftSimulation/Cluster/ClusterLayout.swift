package import Raft

/// Where the nodes of a run are, how far apart their zones are, and which node is a witness.
///
/// With zones, no node chooses its timers: the leader derives them from the round trips that it measures. Without zones,
/// all nodes are in one place, and each has the timers of its own settings.
package struct ClusterLayout: Hashable, Sendable {
    /// 0 for a run without zones. The nodes are spread over the zones in order of id.
    package var zoneCount = 0
    /// How long a message takes from one zone to another, in nanoseconds, in addition to its time inside a zone: between
    /// zones 1 and 2, 1 and 3, and 2 and 3. The same in both directions.
    package var delays: [Int64] = [0, 0, 0]
    /// The maximum additional delay of a message between zones, in nanoseconds.
    package var jitter: Int64 = 0
    /// How many messages in 1000 are lost between zones.
    package var lossPerMille = 0
    /// How many bytes per second pass from one zone to another. 0 for no limit.
    package var bytesPerSecond = 0
    /// See ``Configuration/timingBounds``.
    package var timingBounds: ClosedRange<Duration> = .milliseconds(400)...(.seconds(10))
    /// The number of the zone in which the cluster should be led at first, or 0 for any.
    package var preferredZone = 0
    /// In how many zones an entry must be on disk at first before it counts as committed.
    package var durableZones = 1
    /// If not 0, an operator changes zones, the preferred zone and the number of copies. The requests are drawn from this
    /// seed.
    package var changes: UInt64 = 0
    /// The id of the node that is a witness, or 0 if there is none.
    package var witness = 0
    /// Whether the first configuration says all this. Otherwise the leader learns it from the nodes.
    package var isRecorded = true

    package init(
        zoneCount: Int = 0, durableZones: Int = 1, witness: Int = 0, delays: [Int64] = [0, 0, 0], preferredZone: Int = 0
    ) {
        (self.zoneCount, self.durableZones, self.witness) = (zoneCount, durableZones, witness)
        self.delays = delays
        self.preferredZone = preferredZone
    }

    package func zone(of node: NodeID) -> Int { zoneCount == 0 ? 0 : Int(node.rawValue - 1) % zoneCount + 1 }

    /// The name that the configuration has for a zone, or nil for zone 0.
    package static func name(ofZone zone: Int) -> String? { zone == 0 ? nil : "zone-\(zone)" }

    /// The additional time of a message between these nodes without jitter, in nanoseconds. 0 within a zone.
    package func delay(_ a: NodeID, _ b: NodeID) -> Int64 {
        let (near, far) = (min(zone(of: a), zone(of: b)), max(zone(of: a), zone(of: b)))
        return near == far ? 0 : delays[near + far - 3]
    }

    /// The longest time of a message between two zones, in nanoseconds.
    package var longestDelay: Int64 {
        zoneCount == 0 ? 0 : delays.prefix(zoneCount == 2 ? 1 : 3).reduce(0, max) + jitter
    }

    /// Ends all problems between the zones. The distances stay.
    package mutating func repair() { (jitter, lossPerMille, bytesPerSecond) = (0, 0, 0) }
}

extension ClusterLayout: CustomStringConvertible {
    package var description: String {
        let rate = bytesPerSecond > 0 ? ", \(bytesPerSecond) bytes a second" : ""
        let ways = delays.prefix(zoneCount == 2 ? 1 : 3).map { Fault.text($0) }.joined(separator: ", ")
        let preferred = preferredZone > 0 ? ", preferably led from zone \(preferredZone)" : ""
        let zones =
            "\(zoneCount) zones, \(ways) apart with up to \(Fault.text(jitter)) of jitter, \(lossPerMille) of 1000 messages lost\(rate); election timeout at least \(timingBounds.lowerBound), at most \(timingBounds.upperBound); copies in \(durableZones)\(preferred)\(changes == 0 ? "" : ", changing")"
        let parts = (zoneCount > 0 ? [zones] : []) + (witness > 0 ? ["node \(witness) is a witness"] : [])
        return parts.isEmpty
            ? "one place" : parts.joined(separator: "; ") + (isRecorded ? "" : "; not recorded at first")
    }
}
