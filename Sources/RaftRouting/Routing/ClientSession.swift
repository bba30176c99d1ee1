internal import Raft

/// A session whose sequence numbers begin at a random point.
///
/// A cluster or group that has lost all its data and begins again repeats its session ids, so two clients can hold the same one.
/// With equal numbers, one would get the other's reply and lose its command. With distant numbers, the higher ones acknowledge
/// all lower ones, and the cluster refuses those.
struct ClientSession {
    private var numbers: SessionNumbers
    private let offset: UInt64
    private var lastNumber: UInt64 = 0

    /// - Parameter random: in `0..<1`. The numbers stay below 2^53, up to which JSON readers are exact.
    init(_ id: SessionID, random: Double) { (numbers, offset) = (SessionNumbers(id), UInt64(random * 0x1p52)) }

    var id: SessionID { numbers.session }
    var openCount: Int { numbers.openCount }
    var lowestUnanswered: UInt64 { offset + numbers.lowestUnanswered }

    /// The cluster keeps every reply from the lowest unanswered one on. So one slow command would let later ones fill the
    /// session, and would then itself be refused for good.
    func hasRoom(maximumOpen: Int) -> Bool {
        openCount < maximumOpen && lastNumber + 1 < numbers.lowestUnanswered + 2 * UInt64(maximumOpen)
    }

    mutating func next() -> SessionRequest {
        lastNumber = numbers.next().sequence
        return SessionRequest(session: id, sequence: offset + lastNumber, lowestUnanswered: lowestUnanswered)
    }

    /// Ignores a number from an earlier session with this id.
    mutating func answered(_ sequence: UInt64) { numbers.answered(sequence &- offset) }
}
