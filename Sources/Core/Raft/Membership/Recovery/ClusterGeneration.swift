/// A generation of a cluster of nodes or of hosts, and its place among the others. Members and clients judge by it alike.
///
/// The members of a restore are restored one by one, each by its own clock, and the same commands may be repeated later. So
/// nothing that they know beforehand can identify the result. A restore of several members is therefore *pending* until they
/// have met: its id says only that they belong together, and each has its own time. They then agree on one time, and on an
/// id that depends on their random incarnations. A repetition gets another id, and a later time.
package struct ClusterGeneration: Hashable, Sendable {
    /// 0 if it is not known.
    package var id: UInt64
    package var superseded: [UInt64]
    /// When it was restored or recovered, in milliseconds since 1970. Nil if 0.8.0 or an earlier release has done that.
    package var time: UInt64?
    /// Whether its members have yet to agree on its id and its time.
    package var isPending = false
    /// Orders the generations of which one has no ``time``. It is the highest `--attempt` of this generation and of those that
    /// it was made from, and at least the seconds of its time.
    package var attempt: UInt32

    package init(id: UInt64, attempt: UInt32 = 1, superseded: [UInt64] = []) {
        (self.id, self.attempt, self.superseded) = (id, attempt, superseded)
    }

    package var isDrill: Bool { Succession.isDrill(id) }

    /// Whether this one names `other`, or is later. A name outweighs a time, because a clock may be wrong.
    package func supersedes(_ other: ClusterGeneration) -> Bool {
        if superseded.contains(other.id) { return true }
        // A member that is still pending may belong to the other generation.
        guard !other.superseded.contains(id), !isPending, !other.isPending else { return false }
        guard let time, let otherTime = other.time else {
            return attempt > other.attempt && superseded.contains(where: other.superseded.contains)
        }
        return !isDrill && !other.isDrill && id != other.id && (time, id) > (otherTime, other.id)
    }

    /// Ends the wait of a pending generation.
    package mutating func begin(as id: UInt64) {
        self.id = id
        isPending = false
        attempt = max(attempt, UInt32(clamping: (time ?? 0) / 1000))
    }
}
