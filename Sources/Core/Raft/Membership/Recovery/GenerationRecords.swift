// The stored form of a generation. No other file knows these marks.
//
// Releases have stored these facts in places that older ones already kept and passed on:
//
// - A configuration lists its superseded generations, and where its own begins, as removed members with ids that no node has.
//   The incarnation field of 2^64 − 2 holds a superseded generation. That of 2^64 − 3 holds the server's first log
//   index after a restore, and that of 2^64 − 4 the same after a recovery.
// - An attempt above 1 is one more superseded generation, with a mark in its upper bits.
// - The id of a drill has a mark in its last digits.
//
// The bytes stay as they are, because a second form would have to be read beside them for ever. A new fact gets a property of
// its own, behind a cluster version.

private let ancestorMark = NodeID(.max - 1)
private let restoreMark = NodeID(.max - 2)
private let recoveryMark = NodeID(.max - 3)
private let attemptMark: UInt64 = 0xFFFF_A77E
private let drillMark: UInt64 = 0xD11_1D11
private let drillMarkBits: UInt64 = 0xFFF_FFFF

extension ClusterGeneration {
    package init(id: UInt64, records: [UInt64], attempt least: UInt64 = 1) {
        let attempts = records.filter { $0 >> 32 == attemptMark }.map(UInt32.init(truncatingIfNeeded:))
        self.init(
            id: id, attempt: attempts.reduce(UInt32(clamping: max(least, 1)), max),
            superseded: records.filter { $0 >> 32 != attemptMark })
    }

    /// The attempt and the superseded ids, as they are stored. The attempt comes first, because lists are cut at their end.
    package var records: [UInt64] {
        (attempt > 1 && !superseded.isEmpty ? [attemptMark << 32 | UInt64(attempt)] : []) + superseded
    }
}

extension Succession {
    package static func isDrill(_ generation: UInt64) -> Bool { generation & drillMarkBits == drillMark }

    /// Returns the id of the new generation, given a hash or a random number.
    package func generation(from number: UInt64) -> UInt64 { isDrill ? number & ~drillMarkBits | drillMark : number }

    /// The records of the generations that stop, oldest first, and of the new one's attempt.
    func records(
        after old: ClusterConfiguration, of generation: UInt64?, attempt: UInt64 = 1
    ) -> [ClusterConfiguration.Removed] {
        let inherited: [UInt64] = supersedesSource ? old.ancestorRecords.reversed() + [generation ?? 0] : []
        var seen: Set<UInt64> = [0]
        let newest = (inherited + others.sorted()).filter { seen.insert($0).inserted }.reversed()
        let records = ClusterGeneration(id: 0, records: Array(newest), attempt: attempt).records
        return records.prefix(Self.maximumNamedCount).reversed().map { .init(ancestor: $0) }
    }
}

extension NodeID {
    /// Whether a removed member with this id would be taken for a record of the generation.
    package var isReservedForRecords: Bool { self == ancestorMark || self == restoreMark || self == recoveryMark }
}

extension ClusterConfiguration.Removed {
    init(ancestor: UInt64) { self.init(id: ancestorMark, incarnation: Incarnation(rawValue: ancestor)) }

    /// Whether this describes the generation, and no member.
    var isOfGeneration: Bool { id.isReservedForRecords }
}

extension [ClusterConfiguration.Removed] {
    /// Forgets the oldest members beyond `limit`. The records of the generation go last.
    func limited(to limit: Int) -> Self {
        var excess = count - limit
        guard excess > 0 else { return self }
        return filter { record in
            if record.isOfGeneration { return true }
            excess -= 1
            return excess < 0
        }.suffix(limit)
    }
}

extension ClusterConfiguration {
    /// The ``ClusterGeneration/records`` of this configuration.
    var ancestorRecords: [UInt64] {
        records.reversed().filter { $0.id == ancestorMark }.compactMap { $0.incarnation?.rawValue }
    }

    /// The generation of this configuration, which does not know its id.
    package func generation(id: UInt64 = 0) -> ClusterGeneration { ClusterGeneration(id: id, records: ancestorRecords) }

    /// The generations that this one has superseded, newest first.
    package var ancestors: [UInt64] { generation().superseded }

    package var generationStart: GenerationStart? {
        let record = records.last { $0.id == restoreMark || $0.id == recoveryMark }
        guard let record, let index = record.incarnation?.rawValue else { return nil }
        return GenerationStart(index: LogIndex(index), isRestore: record.id == restoreMark)
    }

    /// - Parameter applicationVersion: The least version of the commands that the new generation needs.
    package func recording(
        _ start: GenerationStart, applicationVersion: UInt32
    ) throws(RaftError) -> ClusterConfiguration {
        let record = Removed(
            id: start.isRestore ? restoreMark : recoveryMark,
            incarnation: Incarnation(rawValue: start.index.rawValue))
        var policy = policy
        policy.applicationVersion = max(policy.applicationVersion, applicationVersion)
        return try ClusterConfiguration(
            voterSets: voterSets, members: members, leaving: leaving,
            removed: (records + [record]).limited(to: Self.maximumRemovedCount), leaseWindow: leaseWindow,
            historyID: historyID, policy: policy)
    }
}
