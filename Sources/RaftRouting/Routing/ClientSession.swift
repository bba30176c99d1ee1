internal import Raft

/// A session whose sequence numbers begin at a random point.
///
/// A cluster or group that has lost all its data and begins again repeats its session ids, so two clients can hold the same one.
/// With equal numbers, one would get the other's reply and lose its command. With distant numbers, the higher ones acknowledge
/// all lower ones, and the cluster refuses those.
struct ClientSession {
    private var numbers: SessionNumbers
    private let offset: UInt64

    /// - Parameter random: in `0..<1`. The numbers stay below 2^53, up to which JSON readers are exact.
    init(_ id: SessionID, random: Double) { (numbers, offset) = (SessionNumbers(id), UInt64(random * 0x1p52)) }

    var id: SessionID { numbers.session }
    var openCount: Int { numbers.openCount }
    var lowestUnanswered: UInt64 { offset + numbers.lowestUnanswered }

    mutating func next() -> SessionRequest {
        let sequence = offset + numbers.next().sequence
        return SessionRequest(session: id, sequence: sequence, lowestUnanswered: lowestUnanswered)
    }

    /// Ignores a number from an earlier session with this id.
    mutating func answered(_ sequence: UInt64) { numbers.answered(sequence &- offset) }
}
