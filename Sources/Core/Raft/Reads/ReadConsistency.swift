/// The guarantee of a read. `docs/library/reads-and-writes.md` compares the levels.
///
/// No read writes to the log. A refused read had no effect and can be repeated.
public enum ReadConsistency: Sendable, Hashable {
    /// Sees every write that any node had acknowledged before the read began (ReadIndex, dissertation §6.4).
    ///
    /// This costs one round of heartbeats, which all waiting reads share. A follower or a learner must also ask the
    /// leader, and wait until it has applied the entry that the leader names. A follower that forms a quorum with the
    /// leader, as with three voters, needs no heartbeats. No clock is involved.
    ///
    /// `read` fails with ``RaftError/Code/notLeader`` if no leader is known, or if the leader is lost or does not answer
    /// while the read waits. `query` waits for the next leader.
    case linearizable
    /// Like ``linearizable``, provided that no clock runs faster or slower than ``Configuration/maximumClockDrift``
    /// allows (dissertation §6.4.1). With a worse clock the read can miss writes.
    ///
    /// This costs no round of heartbeats while the leader holds a lease: after a quorum has answered it, the voters
    /// elect nobody else for a while. Without a lease it costs as much as ``linearizable``. There is none if the
    /// members' configuration does not allow leases (``ClusterConfiguration/leaseWindow``), after a pause of the
    /// leader, during a leadership transfer, and when no quorum answers. Fails like ``linearizable``.
    case lease
    /// Sees every write that was acknowledged this long before the read began. Zero or less is the same as
    /// ``linearizable``.
    ///
    /// This costs nothing while the leader's heartbeats have shown that this node is recent enough. Such a read
    /// succeeds even if the node has since lost its leader. Otherwise it costs as much as ``linearizable``. The time is
    /// measured on this node's own clock, which may drift by ``Configuration/maximumClockDrift``.
    ///
    /// Fails with ``RaftError/Code/tooStale`` if the node cannot prove that it is recent enough.
    case noOlderThan(Duration)
    /// Sees at least the effect of this entry and of all earlier ones. Pass the index of a write to read your own
    /// writes at any node. Waits until the entry is applied here, or fails with ``RaftError/Code/deadlineExceeded``
    /// after the timeout.
    case atLeast(LogIndex)
    /// Reads the current state of this node, which may lag behind by any amount of time. It needs no leader. After a
    /// start it may show an older state than before, unless ``Configuration/refusesReadsUntilCaughtUp`` is set.
    case local

    var alwaysAsksLeader: Bool { self == .linearizable || self == .lease }
}
