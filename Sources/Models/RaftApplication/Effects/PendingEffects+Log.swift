internal import Raft

// The pending effects through `log.through` follow from the log alone. The
// later ones are this replica's own, and do not run.

extension PendingEffects {
    var hasUnlogged: Bool { unlogged.contains(where: \.isPending) }
    var loggedCount: Int { count - unlogged.count(where: \.isPending) }
    var unloggedRecords: [Record] { unlogged.compactMap(\.record) }

    private var unlogged: ArraySlice<Slot> { slots[position(afterEntry: log.through)...] }

    /// The next record for a leader to propose. It has more than `limit` bytes only for the effects of a single entry.
    ///
    /// - Parameters:
    ///   - applied: the last entry whose effects are known. The record reaches it if it can, so that extra effects which
    ///     other replicas have computed are not logged later.
    ///   - encodes: false if the program's encoders must not run.
    func nextRecord(through applied: LogIndex, limit: Int, encodes: Bool = true) -> EffectRecord {
        var record = EffectRecord(after: log.through, through: applied)
        var byteCount = EffectRecord.headerByteCount
        // The number of effects before those of the current entry.
        var earlierCount = 0
        for slot in unlogged where slot.isPending {
            if slot.id.index != record.effects.last?.id.index { earlierCount = record.effects.count }
            let bytes = encodes ? try? slot.encoded() : slot.bytes
            let effect = EffectRecord.Effect(id: slot.id, bytes: bytes ?? [])
            byteCount += effect.encodedByteCount
            if byteCount > limit, earlierCount > 0 {
                record.effects.removeSubrange(earlierCount...)
                record.through = slot.id.index.previous
                break
            }
            record.effects.append(effect)
        }
        return record
    }

    /// Once a record is complete, puts its effects in the place of those that this replica has computed.
    mutating func apply(_ part: EffectRecord.Part, in entry: LogIndex) throws(RaftError) {
        guard let record = try log.receive(part, in: entry) else { return }
        replace(entriesAfter: record.after, through: record.through, with: record.effects.map { slot(for: $0) })
    }

    private func slot(for logged: EffectRecord.Effect) -> Slot {
        guard var own = slot(logged.id) else { return Slot(decoding: logged) }
        own.id = logged.id
        if logged.bytes.isEmpty { return own }
        // The program's own value may have properties that it does not encode.
        guard (try? own.encoded()) == logged.bytes else { return Slot(decoding: logged) }
        own.bytes = logged.bytes
        return own
    }

    // MARK: Snapshots

    /// The ``EffectLog``, and then each effect as in a record. So a build can restore effects that it cannot read.
    ///
    /// - Throws: for an effect that this program has, but could not get back from its bytes.
    func encoded() throws -> [UInt8] {
        var bytes: [UInt8] = []
        log.encode(into: &bytes)
        for slot in slots where slot.isPending {
            let value = try slot.encoded()
            if slot.effect != nil { _ = try CodedValue.state(Effect.self, from: value) }
            bytes.put(EffectRecord.Effect(id: slot.id, bytes: value))
        }
        return bytes
    }

    init(decoding bytes: [UInt8], offsets: [Int32]) throws(RaftError) {
        var rest = ByteReader(bytes[...], of: "saved effects")
        let log = try EffectLog(from: &rest)
        self.init(slots: try rest.takeEffects().map { Slot(decoding: $0) }, offsets: offsets)
        self.log = log
    }
}

extension PendingEffects.Slot {
    /// An effect of another build may be unreadable. That must not stop the replica: the effect waits for another leader.
    fileprivate init(decoding logged: EffectRecord.Effect) {
        self.init(id: logged.id, effect: try? CodedValue.state(Effect.self, from: logged.bytes), bytes: logged.bytes)
    }

    fileprivate func encoded() throws -> [UInt8] {
        guard bytes == nil, let effect else { return bytes ?? [] }
        return try CodedValue.state(effect, atDepth: 0)
    }
}

extension ApplicationContext {
    /// The next effect that a leader may run.
    ///
    /// - Parameter id: nil for the first of all.
    func runnableEffect(after id: EffectID?) -> EffectID? {
        guard let next = effects.first(after: id), next.index <= effects.log.through else { return nil }
        return next
    }

    mutating func endEffect(_ id: EffectID) {
        effects.remove(id)
        if !earlier.runsUnloggedEffects { effects.log.noteEnd(of: id) }
    }

    /// Forgets the effects that an entry reports as done.
    mutating func finishEffects(_ report: [EffectID]) {
        guard !earlier.runsUnloggedEffects else {
            return effects.finish(report, of: Machine.self, isolatesActors: !earlier.mixesTimersOfActors)
        }
        // A leader of 0.8.0 may have proposed a report with notes just before it raised the version.
        for id in report where EffectNote(id) == nil { endEffect(id) }
    }
}
