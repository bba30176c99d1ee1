// The stored form of a generation. No other file knows these marks.
//
// Releases have stored these facts in places that older ones already kept and passed on:
//
// - A configuration lists its superseded generations, and where its own begins, as removed members with ids that no node has.
//   The incarnation field of 2^64 − 2 holds a superseded generation. That of 2^64 − 3 holds the server's first log
//   index after a restore, and that of 2^64 − 4 the same after a recovery.
// - An attempt above 1 is one more superseded generation, with a mark in its upper bits.
// - So is the time. A restore of several nodes stores it as pending for good, because its configuration shows the rest.
// - The id of a drill has a mark in its last digits.
//
// The bytes stay as they are, because a second form would have to be read beside them for ever. A restore cannot raise the
// cluster version of its backup, so what it records must pass through every release that reads that version.

private let ancestorMark = NodeID(.max - 1)
private let restoreMark = NodeID(.max - 2)
private let recoveryMark = NodeID(.max - 3)
private let attemptMark: UInt64 = 0xFFFF_A77E
/// The upper 21 bits of a record. The next one says whether the generation is pending, and the others are its time.
private let timeMark: UInt64 = 0x1F_FFF3
private let pendingBit: UInt64 = 1 << 42
private let drillMark: UInt64 = 0xD11_1D11
private let drillMarkBits: UInt64 = 0xFFF_FFFF

extension ClusterGeneration {
    package init(id: UInt64, records: [UInt64], attempt least: UInt64 = 1) {
        self.init(id: id, attempt: UInt32(clamping: max(least, 1)))
        for record in records {
            if record >> 32 == attemptMark {
                attempt = max(attempt, UInt32(truncatingIfNeeded: record))
            } else if record >> 43 == timeMark {
                let milliseconds = record & (pendingBit - 1)
                time = milliseconds == 0 ? nil : milliseconds
                isPending = record & pendingBit != 0
            } else {
                superseded.append(record)
            }
        }
    }

    /// The attempt, the time and the superseded ids, as they are stored. The ids come last, because lists are cut at their end.
    package var records: [UInt64] {
        (attempt > 1 && !superseded.isEmpty ? [attemptMark << 32 | UInt64(attempt)] : []) + recordsAfterAttempt
    }

    /// For messages that have a field for the attempt.
    package var recordsAfterAttempt: [UInt64] {
        guard time != nil || isPending else { return superseded }
        let milliseconds = min(time ?? 0, pendingBit - 1)
        return [timeMark << 43 | (isPending ? pendingBit : 0) | milliseconds] + superseded
    }

    /// The ``records`` that are the same on all members.
    package var sharedRecords: [UInt64] {
        isPending ? ClusterGeneration(id: id, attempt: attempt, superseded: superseded).records : records
    }
}

extension Succession {
    package static func isDrill(_ generation: UInt64) -> Bool { generation & drillMarkBits == drillMark }

    /// Returns the id of the new generation, given a hash or a random number.
    package func generation(from number: UInt64) -> UInt64 { isDrill ? number & ~drillMarkBits | drillMark : number }

    /// Returns the new generation, without its id.
    ///
    /// - Parameters:
    ///   - records: those that it inherits, and the ids that it supersedes.
    ///   - isPending: whether it has several members.
    package func successor(inheriting records: [UInt64], attempt: UInt64, isPending: Bool) -> ClusterGeneration {
        var next = ClusterGeneration(id: 0, records: records, attempt: attempt)
        // Whatever the clock says, it is later than its source.
        let earliest = (next.time ?? 0) + 1
        next.time = isDrill ? nil : time.map { max($0, earliest) }
        next.isPending = isPending
        if !isPending { next.begin(as: 0) }
        return next
    }

    /// The same for the nodes that continue with the data of `old`, whose ``Hello/bootstrap`` is `generation`.
    func successor(
        of old: ClusterConfiguration, _ generation: UInt64?, attempt: UInt64 = 1, hasSeveralMembers: Bool = false
    ) -> ClusterGeneration {
        let source = old.generation(id: generation ?? 0)
        let inherited: [UInt64] = supersedesSource ? old.ancestorRecords.reversed() + [source.id] : []
        var seen: Set<UInt64> = [0]
        let newest = (inherited + others.sorted()).filter { seen.insert($0).inserted }.reversed()
        // Without a time, nodes have nothing to agree on. Their history ids keep repetitions apart.
        let isPending = hasSeveralMembers && time != nil && !isDrill
        return successor(inheriting: Array(newest), attempt: attempt, isPending: isPending)
    }
}

extension ClusterGeneration {
    /// The ``records`` as a configuration holds them, oldest first.
    var asRemoved: [ClusterConfiguration.Removed] {
        records.prefix(Succession.maximumNamedCount).reversed().map { .init(ancestor: $0) }
    }
}

extension NodeID {
    /// Whether a removed member with this id would be taken for a record of the generation.
    package var isReservedForRecords: Bool {
        self == ancestorMark || self == restoreMark || self == recoveryMark || self == .dormantZonesMark
    }

    /// The incarnation field of this removed member holds ``ClusterConfiguration/Policy/dormantZones``.
    static var dormantZonesMark: NodeID { NodeID(.max - 4) }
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

extension SnapshotManifest {
    /// The id of its ``ClusterGeneration``; nil if it is not recorded.
    package var generationID: UInt64? { bootstrap.map { configuration.generation(id: $0).id } }
}

extension ClusterConfiguration {
    /// The ``ClusterGeneration/records`` of this configuration.
    var ancestorRecords: [UInt64] {
        records.reversed().filter { $0.id == ancestorMark }.compactMap { $0.incarnation?.rawValue }
    }

    /// The generation of this configuration.
    ///
    /// The first leader after a restore of several members binds them, so its time and its history id reach all others. The
    /// generation takes that id only at a cluster version that excludes 0.8.0, whose members would take it for a successor.
    ///
    /// - Parameters:
    ///   - id: ``Hello/bootstrap``, which a configuration does not know.
    ///   - isHistoryCommitted: false while another leader may still replace the history id.
    package func generation(id: UInt64 = 0, isHistoryCommitted: Bool = true) -> ClusterGeneration {
        var generation = ClusterGeneration(id: id, records: ancestorRecords)
        if generation.isPending, isHistoryCommitted, let historyID, policy.version >= .timedGenerations {
            // It must not pass for a drill.
            generation.begin(as: Succession.isDrill(historyID) ? historyID ^ 1 : historyID)
        }
        return generation
    }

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
