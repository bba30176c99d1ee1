/// A session whose sequence numbers begin at a random point.
///
/// A cluster or group that has lost all its data and begins again repeats its session ids, so two clients can hold the same one.
/// With equal numbers, one would get the other's reply and lose its command. With distant numbers, the higher ones acknowledge
/// all lower ones, and the cluster refuses those.
package struct ClientSession: Sendable {
    /// The most commands that can be open.
    package static let capacity = UInt128.bitWidth / 2

    package let id: SessionID
    package private(set) var lowestUnanswered: UInt64
    private var nextNumber: UInt64
    /// A bit for each open number, from ``lowestUnanswered`` on.
    private var open: UInt128 = 0

    /// - Parameter random: in `0..<1`. The numbers stay below 2^53, up to which JSON readers are exact.
    init(_ id: SessionID, random: Double) {
        let first = UInt64(random * 0x1p52) + 1
        (self.id, lowestUnanswered, nextNumber) = (id, first, first)
    }

    package var openCount: Int { open.nonzeroBitCount }

    /// The cluster keeps every reply from the lowest unanswered one on. So one slow command would let later ones fill the
    /// session, and would then itself be refused for good.
    ///
    /// - Parameter maximumOpen: at most ``capacity``.
    func hasRoom(maximumOpen: Int) -> Bool {
        openCount < maximumOpen && nextNumber - lowestUnanswered < 2 * maximumOpen
    }

    /// Call it only if there is room.
    mutating func next() -> SessionRequest {
        open |= 1 << (nextNumber - lowestUnanswered)
        defer { nextNumber += 1 }
        return SessionRequest(session: id, sequence: nextNumber, lowestUnanswered: lowestUnanswered)
    }

    /// Ignores a number from an earlier session with this id.
    mutating func answered(_ sequence: UInt64) {
        guard sequence >= lowestUnanswered, sequence < nextNumber else { return }
        open &= ~(1 << (sequence - lowestUnanswered))
        let step = min(UInt64(open.trailingZeroBitCount), nextNumber - lowestUnanswered)
        open >>= step
        lowestUnanswered += step
    }
}
