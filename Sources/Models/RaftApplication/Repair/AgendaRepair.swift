internal import Raft

/// What an operator does to the time or the timers of an application, as an entry says it.
enum AgendaRepair: ReplicatedCommand, Codable {
    case dropTimer(encoded: [UInt8])
    /// Makes a held timer due; all of them for nil.
    case resumeTimer(encoded: [UInt8]?)
    case resetTime(from: Int64, to: Int64, movesTimers: Bool)
    /// Ends an effect that has no attempt left. The leader proposes it. Without a reason, the application is not told.
    case giveUp(EffectID, reason: String?)
    /// Stands for a skipped upkeep entry, and is never in a log. A trap does not tell which of its timers was at fault, so
    /// all are held.
    case skippedUpkeep(done: [UInt8])
    /// The same if the timers that have trapped are known by their ids. The others stay due.
    case passedUpkeep(done: [UInt8], timers: [String])
    /// Stands for a `giveUp` that has trapped, and is never in a log.
    case passedGiveUp(EffectID)
    /// An upkeep entry that puts held timers aside instead of firing them.
    case guardedUpkeep(done: [EffectID], holds: TimerQuarantine, resumes: Bool)
}

extension LeaderTime {
    /// The due time of a timer that waits for an operator.
    static let held = LeaderTime(nanoseconds: .max - 1)
    /// The due time of a timer that waits for the end of a hold.
    static let trapped = LeaderTime(nanoseconds: .max - 2)

    var isHeld: Bool { self == .held || self == .trapped }
}

extension HostedCommand {
    /// See ``CommandHooks/replacement``.
    package static func replacement(forSkipped payload: [UInt8], timers: Set<String>) -> [UInt8]? {
        // Decoding the program's command may be what crashes.
        let entry = try? HostedCommand<OpaqueCommand>(decoding: payload[...])
        if case .repair(let time, .giveUp(let id, _))? = entry?.content {
            var bytes: [UInt8] = []
            let repair: AgendaRepair = timers.isEmpty ? .giveUp(id, reason: nil) : .passedGiveUp(id)
            HostedCommand(.repair(time, repair), requiredVersion: 0).encode(into: &bytes)
            return bytes
        }
        if case .messages(let time, .delivery(let delivery))? = entry?.content {
            var bytes: [UInt8] = []
            HostedCommand(.messages(time, .delivery(delivery.skipped)), requiredVersion: 0).encode(into: &bytes)
            return bytes
        }
        switch entry?.content {
        case .upkeep(let time, let done)?, .repair(let time, .guardedUpkeep(let done, _, _))?:
            return replacement(forUpkeepAt: time, done: done, timers: timers)
        default: return nil
        }
    }

    private static func replacement(forUpkeepAt time: LeaderTime, done: [EffectID], timers: Set<String>) -> [UInt8] {
        var (ids, bytes) = ([UInt8](), [UInt8]())
        for id in done { ids.put(id) }
        let repair: AgendaRepair =
            timers.isEmpty ? .skippedUpkeep(done: ids) : .passedUpkeep(done: ids, timers: timers.sorted())
        HostedCommand(.repair(time, repair), requiredVersion: 0).encode(into: &bytes)
        return bytes
    }
}

extension ApplicationContext {
    mutating func apply(_ repair: AgendaRepair) throws {
        func timer(_ bytes: [UInt8]) throws -> Machine.Timer { try CodedValue.state(Machine.Timer.self, from: bytes) }
        switch repair {
        case .dropTimer(let bytes): timers.cancel(try timer(bytes))
        case .giveUp(let id, _): endEffect(id)
        case .passedGiveUp(let id): if earlier.dropsTrappedEffects { effects.remove(id) }
        case .guardedUpkeep(_, let holds, let resumes): if resumes { resumeTimers(except: holds) }
        case .resumeTimer(let bytes):
            let named = try bytes.map { [try timer($0)] } ?? timers.heldRecords.map(\.timer)
            for timer in named where timers.dueTime(of: timer)?.isHeld == true { timers.set(timer, at: now) }
        case .resetTime(let from, let to, let movesTimers):
            let (from, to) = (LeaderTime(nanoseconds: from), LeaderTime(nanoseconds: to))
            setBack(to: to)
            for record in timers.records where movesTimers && record.due < LeaderTime.trapped.nanoseconds {
                timers.move(record.timer, to: LeaderTime(nanoseconds: record.due) + (to - from))
            }
        case .passedUpkeep(let done, let ids):
            try finishEffects(encoded: done)
            // The next entry for timers names the holds.
            if earlier.setsTrappedTimersAside { setAside(dueTimers: ids) }
        case .skippedUpkeep(let done):
            try finishEffects(encoded: done)
            let mark = timers.mark
            for _ in 0..<HostedApplication<Machine>.maximumTimersPerEntry {
                if timers.postponeRestartedLease(at: now) { continue }
                guard let (timer, origin) = timers.takeDue(at: now, setBefore: mark) else { break }
                timers.set(timer, at: .held, origin: origin)
            }
        }
    }

    private mutating func finishEffects(encoded done: [UInt8]) throws {
        var ids = ByteReader(done[...], of: "skipped entry")
        var report: [EffectID] = []
        while !ids.rest.isEmpty { report.append(try ids.takeEffectID()) }
        finishEffects(report)
    }
}
