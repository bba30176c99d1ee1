internal import Raft
internal import RaftApplication

/// Finds the least time that a leader may give to an entry (A2): that of the slowest clock as it has heard of it.
final class ClockWatch: CommandClock, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private let clock: any CommandClock
    private let node: NodeID
    private let loop: any Loop
    private let slowest: () -> LeaderTime
    private let report: (Term, Duration) -> Void
    private var readings: [NodeID: (time: LeaderTime, at: Instant)] = [:]
    private var began: (term: Term, time: LeaderTime, at: Instant)?
    private var knowsQuorum = false

    /// - Parameters:
    ///   - slowest: what the slowest wall clock truly shows.
    ///   - report: gets for each entry how far it may be behind that.
    init(
        _ clock: any CommandClock, of node: NodeID, _ loop: any Loop, slowest: @escaping () -> LeaderTime,
        report: @escaping (Term, Duration) -> Void
    ) {
        self.clock = clock
        self.node = node
        self.loop = loop
        self.slowest = slowest
        self.report = report
    }

    private var slowestHeard: LeaderTime { readings.values.reduce(slowest()) { min($0, $1.time + (loop.now - $1.at)) } }

    func heard(_ reading: Int64?, from member: NodeID) {
        readings[member] = reading.map { (LeaderTime(sinceEpoch: .nanoseconds($0)), loop.now) }
        clock.heard(reading, from: member)
    }

    func lead(_ term: Term, voters: VoterQuorum) {
        if began?.term != term { began = (term, slowestHeard, loop.now) }
        knowsQuorum = voters.isReached { $0 == node || readings[$0] != nil }
        clock.lead(term, voters: voters)
    }

    func stamp(_ payload: inout [UInt8], at command: Range<Int>) {
        clock.stamp(&payload, at: command)
        guard let began else { return }
        let continued = began.time + (loop.now - began.at) * 99 / 100
        let rounding = Duration.milliseconds(1)
        report(began.term, slowest() - (knowsQuorum ? max(slowestHeard, continued) : continued) + rounding)
    }
}
