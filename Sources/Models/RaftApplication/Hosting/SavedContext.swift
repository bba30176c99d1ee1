internal import Raft

/// What stands before the application's own bytes in a snapshot.
///
/// The sections have this order, and all but the last are left out if they would be empty. Those of keys and timers consist of
/// the bytes of their pages. A snapshot without any section dates from when the program was a plain state machine.
///
///     "RAFTMSG1" · u64 length and bytes of each: the `DeliveryProgress`, the `MessageStore`, and an empty part
///     "RAFTKEY1" · u64 length · a `KeyRecord` for each key
///     "RAFTTIM1" · u64 length · a `TimerRow` for each timer, in the order in which they fire
///     "RAFTEFF1" · u64 length · the `EffectLog`, then each effect as in an `EffectRecord`
///     "RAFTEVT1" · u64 length · u64 number and u64 mark of the position before the kept events · an `EventRecord` for each
///     "RAFTAPP1" · u64 length · CBOR of the `Agenda`
///
/// Earlier snapshots have their keys in that empty part, as ``NamedKeys``, and their timers and effects in the agenda.
enum SavedContext<Machine: ReplicatedApplication> {
    private struct Agenda: Codable {
        var time: Int64
        var timers: [TimerTable<Machine.Timer>.Record]
        var effects: [PendingEffects<Machine.Effect>.Record]
        /// See ``PendingEffects/offsets``.
        var effectOffsets: [Int32]?
        /// See ``Origins/groupID``.
        var groupID: UInt64?
        var leaseClock: LeaseClock?
    }

    static func write(_ context: ContextCopy<Machine>, to sink: StateSnapshot.Sink) throws {
        if !context.messageStore.isEmpty {
            try sink(DeliverySections.header[...])
            try DeliverySections.put(context.messageStore.progress.encoded, into: sink)
            try DeliverySections.put(context.messageStore.encodedMessages, into: sink)
            try DeliverySections.put([], into: sink)
        }
        if context.keys.count > 0 { try Section.keys.put(context.keys.encoded, into: sink) }
        if context.timers.count > 0 {
            try Section.timers.put(context.timers.encoded(as: Machine.Timer.self), into: sink)
        }
        var agenda = Agenda(
            time: context.time.nanoseconds, timers: [], effects: [], effectOffsets: context.effects.offsets,
            groupID: context.groupID, leaseClock: context.leaseClock)
        if context.earlier.runsUnloggedEffects {
            // A member of 0.8.0 would take the bytes in the section for logged ones, which no note can move.
            agenda.effects = context.effects.records
        } else if context.effects.count > 0 || !context.effects.log.isUnused {
            try Section.effects.put([context.effects.encoded()[...]], into: sink)
        }
        if context.events.end != .start { try Section.events.put(context.events.encoded, into: sink) }
        try Section.agenda.put([CodedValue.state(agenda)[...]], into: sink)
    }

    static func read(from contents: inout SnapshotContents, through last: LogID) throws -> ApplicationContext<Machine> {
        var context = ApplicationContext<Machine>()
        context.clusterVersion = contents.clusterVersion
        if Machine.actorHooks != nil, try DeliverySections.begins(&contents) {
            let progress = try DeliveryProgress(decoding: DeliverySections.take(from: &contents)[...])
            context.messageStore = try MessageStore(progress, messages: DeliverySections.take(from: &contents)[...])
            context.keys = try NamedKeys.decode(DeliverySections.take(from: &contents)[...])
        }
        if let bytes = try Section.keys.take(from: &contents) { try context.keys.restore(bytes[...]) }
        if let bytes = try Section.timers.take(from: &contents) {
            try context.timers.restore(TimerQueue(decoding: bytes[...]), isOfThisProgram: contents.isOfThisProgram)
        }
        let effects = try Section.effects.take(from: &contents)
        if let bytes = try Section.events.take(from: &contents) {
            context.events = try EventLog(decoding: bytes[...], limit: Machine.maximumEventBytes)
        }
        if let bytes = try Section.agenda.take(from: &contents) {
            let agenda = try CodedValue.state(Agenda.self, from: bytes)
            context.begin(last, at: LeaderTime(nanoseconds: agenda.time), for: nil)
            context.origins.groupID = agenda.groupID
            context.timers.leaseClock = agenda.leaseClock
            context.timers.add(agenda.timers)
            let offsets = agenda.effectOffsets ?? []
            context.effects =
                try effects.map { try PendingEffects(decoding: $0, offsets: offsets) }
                ?? PendingEffects(agenda.effects, offsets: offsets)
        }
        return context
    }
}

/// A section has a header, a length of 64 bits, and then that many bytes.
private enum Section: String {
    case keys = "RAFTKEY1"
    case timers = "RAFTTIM1"
    case effects = "RAFTEFF1"
    case events = "RAFTEVT1"
    case agenda = "RAFTAPP1"

    private var header: [UInt8] { Array(rawValue.utf8) }

    func put(_ parts: [ArraySlice<UInt8>], into sink: StateSnapshot.Sink) throws {
        var front = header
        front.put(UInt64(parts.reduce(0) { $0 + $1.count }))
        try sink(front[...])
        for part in parts { try sink(part) }
    }

    /// Nil if something else comes next.
    func take(from contents: inout SnapshotContents) throws -> [UInt8]? {
        guard try contents.take(header.count, keeping: true) == header else { return nil }
        _ = try contents.take(header.count)
        return try DeliverySections.take(from: &contents)
    }
}
