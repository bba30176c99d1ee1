/// What a node has heard of the other members' wall clocks. Pure.
package struct MemberClocks: Sendable {
    /// Within this distance from the clocks of a quorum, a clock counts as right.
    package static let tolerance = Duration.seconds(1)
    /// A member that is silent for longer may have corrected its clock.
    private static let lifetime = Duration.seconds(10)

    let me: NodeID
    private var samples: [NodeID: (reading: LeaderTime?, at: Instant)] = [:]

    package init(of me: NodeID) { self.me = me }

    /// - Parameter reading: nil for a member that does not tell. It agrees with this node's clock.
    package mutating func note(_ reading: LeaderTime?, of member: NodeID, now: Instant) {
        samples[member] = (reading, now)
    }

    /// The latest time that the clocks of a quorum have reached; nil if too few are known. If this node's clock is near,
    /// returns that: it is not late by the way through the network.
    package func agreed(by voters: VoterQuorum, own: LeaderTime, now: Instant) -> LeaderTime? {
        let unknown = LeaderTime(nanoseconds: .min)
        func agreed(isFresh: Bool) -> LeaderTime? {
            let number = voters.agreedNumber { (clock(of: $0, isFresh: isFresh, own, now) ?? unknown).nanoseconds }
            let time = LeaderTime(nanoseconds: number)
            return time == unknown ? nil : time
        }
        guard let time = agreed(isFresh: true) ?? agreed(isFresh: false) else { return nil }
        return (own - time).magnitude <= Self.tolerance ? own : time
    }

    /// Whether old readings keep this node from following its own clock, as when the clocks jump while a group rests.
    package func needsReadings(of voters: VoterQuorum, own: LeaderTime, now: Instant) -> Bool {
        samples.values.allSatisfy { now - $0.at > Self.lifetime } && agreed(by: voters, own: own, now: now) != own
    }

    /// How far the clock of each member that answers is ahead of `time`, in the order of their ids.
    package func skews(from time: LeaderTime, own: LeaderTime, now: Instant) -> [(member: NodeID, skew: Duration)] {
        (samples.filter { $0.value.reading != nil }.keys + [me]).sorted().compactMap { member in
            clock(of: member, isFresh: true, own, now).map { (member, $0 - time) }
        }
    }

    private func clock(of member: NodeID, isFresh: Bool, _ own: LeaderTime, _ now: Instant) -> LeaderTime? {
        guard member != me else { return own }
        guard let sample = samples[member], !isFresh || now - sample.at <= Self.lifetime else { return nil }
        return sample.reading.map { $0 + (now - sample.at) } ?? own
    }
}

extension Duration {
    package var magnitude: Duration { max(self, .zero - self) }
}
