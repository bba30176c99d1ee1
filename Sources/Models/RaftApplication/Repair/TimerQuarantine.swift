internal import Raft

/// The timers that an entry must not fire. Members learn of quarantines at different moments, so the leader puts its own into the log.
struct TimerQuarantine: Codable, Equatable, Sendable {
    /// Each is a `TrapSubject.key`.
    var keys: Set<String> = []
    /// Each is a `TrapSubject.family`.
    var names: Set<String> = []
    /// The actors with too many parked messages, to which their timers could add without end. Nil if there are none.
    var full: ParkingUsage.Excess?

    var isEmpty: Bool { keys.isEmpty && names.isEmpty && full == nil }

    func contains<Machine: ReplicatedApplication>(_ timer: Machine.Timer, of _: Machine.Type) -> Bool {
        if let full, let actor = Machine.actorHooks?.timer(timer).address, full.contains(actor) { return true }
        guard !keys.isEmpty || !names.isEmpty else { return false }
        let subject = TrapSubject(timer: timer, of: Machine.self)
        return keys.contains(subject.key) || names.contains(subject.family)
    }
}

extension TimerQuarantine {
    init(_ traps: ReplicaTraps) {
        let subjects = traps.holds.map(\.subject).filter { $0.activity == .timer }
        let names = Set(subjects.filter(\.isName).map(\.family))
        self.init(keys: Set(subjects.filter { !names.contains($0.family) }.map(\.key)), names: names)
    }
}

extension ApplicationContext {
    /// What a leader with this state and these quarantines puts into an entry for timers.
    func timerQuarantine(adding quarantines: TimerQuarantine?) -> TimerQuarantine {
        var quarantines = quarantines ?? TimerQuarantine()
        let excess = messageStore.parked.usage.excess
        if !excess.isEmpty { quarantines.full = excess }
        return quarantines
    }

    /// Makes the timers due whose quarantine has ended.
    mutating func resumeTimers(except quarantines: TimerQuarantine) {
        for record in timers.heldRecords where record.due == LeaderTime.trapped.nanoseconds {
            if !quarantines.contains(record.timer, of: Machine.self) { timers.set(record.timer, at: now) }
        }
    }
}
