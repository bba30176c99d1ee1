internal import DequeModule
internal import Raft

/// Decides which replicas of a host may campaign: a limited number at once, first those with callers, and none that lacks a
/// connected majority. Pure; time is counted in beats.
struct ElectionQueue {
    private enum Place: Equatable {
        /// It gets the next turn, in the queue for its need.
        case ready
        /// It has lost many rounds, and waits until this beat unless it is needed.
        case paused(until: Int)
        /// It waits until other hosts can be reached.
        case cutOff
        /// It has its turn, and has yet to begin the round.
        case admitted
        case running
    }
    private struct Entry {
        var place: Place
        var isNeeded = false
        /// The rounds that it has begun since its group had a leader.
        var roundCount = 0
        /// Keeps the random order of the election timers, so that the hosts begin with different groups.
        let number: Int
    }

    /// So many rounds follow each other without a pause.
    private static let freeRoundCount = 6
    private static let maximumDoublingCount = 4

    /// The length of a round.
    private let roundBeats: Int
    private var entries: [String: Entry] = [:]
    private var lastNumber = 0
    /// These may hold names that have another place by now.
    private var (needed, others) = (Deque<String>(), Deque<String>())
    private var pauses: [Int: [String]] = [:]
    /// The beat at which each election has begun. One that lasts for long no longer counts.
    private var running: [String: Int] = [:]
    private var beat = 0

    init(roundBeats: Int) { self.roundBeats = max(roundBeats, 1) }

    var hasBacklog: Bool { !needed.isEmpty || !others.isEmpty }

    /// Returns whether a replica that has a connected majority may begin a round now.
    mutating func beginRound(of name: String, limit: Int) -> Bool {
        var entry = self.entry(of: name)
        let isFree = !hasBacklog && (running[name] != nil || running.count < limit)
        guard entry.place == .admitted || isFree && entry.roundCount < Self.freeRoundCount else { return false }
        (entry.place, entry.roundCount) = (.running, entry.roundCount + 1)
        (entries[name], running[name]) = (entry, beat)
        return true
    }

    mutating func note(_ candidacy: Candidacy?, of name: String) {
        guard let candidacy else {
            (entries[name], running[name]) = (nil, nil)
            return
        }
        var entry = self.entry(of: name)
        (entry.isNeeded, running[name]) = (candidacy == .needed, candidacy == .running ? beat : nil)
        if candidacy == .running {
            entry.place = .running
        } else if candidacy == .waiting, entry.roundCount >= Self.freeRoundCount {
            let end = beat + roundBeats << min(entry.roundCount - Self.freeRoundCount, Self.maximumDoublingCount)
            entry.place = .paused(until: end)
            pauses[end, default: []].append(name)
        } else {
            entries[name] = entry
            return makeReady(name)
        }
        entries[name] = entry
    }

    /// Returns the replica whose turn it is.
    mutating func admit(limit: Int, isConnected: (String) -> Bool) -> String? {
        while running.count < limit, let name = needed.popFirst() ?? others.popFirst() {
            guard entries[name]?.place == .ready else { continue }
            guard isConnected(name) else {
                entries[name]?.place = .cutOff
                continue
            }
            entries[name]?.place = .admitted
            running[name] = beat
            return name
        }
        return nil
    }

    mutating func tick() {
        beat += 1
        running = running.filter { beat - $0.value <= roundBeats * 2 }
        for name in pauses.removeValue(forKey: beat) ?? [] where entries[name]?.place == .paused(until: beat) {
            makeReady(name)
        }
    }

    /// Gives all that wait another chance, because a host has become reachable.
    mutating func resume() {
        for (name, entry) in entries.sorted(by: { $0.value.number < $1.value.number }) {
            entries[name]?.roundCount = 0
            switch entry.place {
            case .paused, .cutOff: makeReady(name)
            case .ready, .admitted, .running: break
            }
        }
    }

    private mutating func entry(of name: String) -> Entry {
        lastNumber += 1
        return entries[name] ?? Entry(place: .running, number: lastNumber)
    }

    private mutating func makeReady(_ name: String) {
        entries[name]?.place = .ready
        if entries[name]?.isNeeded == true { needed.append(name) } else { others.append(name) }
    }
}
