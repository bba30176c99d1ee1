internal import Raft

/// The time of one node while it leads, for any thread.
///
/// If a leader stalls during its election, its time can be late by the length of that stall, until a heartbeat is
/// answered.
final class NodeTime: CommandClock {
    struct Reading {
        /// The time for an entry.
        var time: LeaderTime
        /// The wall clocks of a quorum.
        var agreed: LeaderTime?
        var offset: Duration { agreed.map { time - $0 } ?? .zero }
    }
    private struct State {
        var members: MemberClocks
        var leadership: (term: Term, voters: VoterQuorum)?
        /// Begins anew in each term: another leader may have set the time back.
        var clock = LeaderClock()
        var isResetting = false
        /// The time of the entries of the leader's current step, once it has one.
        var stepTime: LeaderTime?
    }

    private let loop: any Loop
    private let wallClock: @Sendable () -> LeaderTime
    private let state: Locked<State>

    init(of node: NodeID, _ loop: any Loop, wallClock: @escaping @Sendable () -> LeaderTime) {
        self.loop = loop
        self.wallClock = wallClock
        state = Locked(State(members: MemberClocks(of: node)))
    }

    func heard(_ reading: Int64?, from member: NodeID) {
        state.withLock { $0.members.note(reading.map(LeaderTime.init(nanoseconds:)), of: member, now: loop.now) }
    }

    func lead(_ term: Term, voters: VoterQuorum) {
        state.withLock { state in
            state.stepTime = nil
            guard exchange(&state.leadership, with: (term, voters))?.term != term else { return }
            state.clock = LeaderClock()
            // From here on, an answer that arrives late cannot hold the time back.
            _ = read(&state, after: nil)
        }
    }

    func stamp(_ payload: inout [UInt8], at command: Range<Int>) {
        let time = state.withLock { state in
            let time = state.stepTime ?? read(&state, after: nil).time
            state.stepTime = time
            return time
        }
        Envelope.setTime(time, in: &payload, at: command)
    }

    /// - Parameter applied: the time of the last applied entry, once the leader of this term has caught up.
    func read(after applied: (time: LeaderTime, term: Term)? = nil) -> Reading {
        state.withLock { read(&$0, after: applied) }
    }

    private func read(_ state: inout State, after applied: (time: LeaderTime, term: Term)?) -> Reading {
        let (own, now) = (wallClock(), loop.now)
        let agreed = state.leadership.flatMap { state.members.agreed(by: $0.voters, own: own, now: now) }
        var least = agreed ?? LeaderTime(nanoseconds: 0)
        if let applied, applied.term == state.leadership?.term, !state.isResetting {
            least = max(least, applied.time)
        }
        return Reading(time: state.clock.time(atLeast: least, now: now), agreed: agreed)
    }

    /// See ``MemberClocks/needsReadings(of:own:now:)``.
    var needsReadings: Bool {
        state.withLock { state in
            guard let voters = state.leadership?.voters else { return false }
            return state.members.needsReadings(of: voters, own: wallClock(), now: loop.now)
        }
    }

    func skews(from time: LeaderTime) -> [(member: NodeID, skew: Duration)] {
        state.withLock { $0.members.skews(from: time, own: wallClock(), now: loop.now) }
    }

    /// Until ``endReset()``, entries get the time of the clocks. Otherwise one behind the entry that sets the time back
    /// would move it ahead again.
    ///
    /// - Returns: nil, and begins nothing, unless the time is ahead. So of two operators only one succeeds.
    func beginReset() -> (from: LeaderTime, to: LeaderTime)? {
        state.withLock { state in
            let reading = read(&state, after: nil)
            guard !state.isResetting, let agreed = reading.agreed, reading.offset > MemberClocks.tolerance else {
                return nil
            }
            (state.clock, state.isResetting) = (LeaderClock(), true)
            return (reading.time, agreed)
        }
    }

    func endReset() { state.withLock { $0.isResetting = false } }
}

extension LeaderTime {
    /// The time of an entry until a leader takes it.
    static let unstamped = LeaderTime(nanoseconds: 0)
}
