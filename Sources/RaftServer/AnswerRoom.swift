internal import RaftTransport

/// How large the answer to a read may be now.
///
/// Reads run one at a time, and each answer is counted before the next read begins. So no memory needs to be reserved
/// for an answer whose size is not known yet.
enum AnswerRoom {
    case any
    /// The read may try, and must wait if its answer is larger than ``MemoryShare/smallBytes``.
    case small
    case none

    /// Thrown by a read whose answer does not fit.
    struct Exceeded: Error {}

    /// - Parameters:
    ///   - memory: nil for a caller without a limit.
    ///   - turn: the read's turn, if it has waited for one.
    init(_ memory: MemoryShare?, turn: MemoryTurn?) {
        if let memory, turn == nil, !memory.hasRoom {
            self = memory.hasRoomForSmall ? .small : .none
        } else {
            self = .any
        }
    }

    func check(_ byteCount: @autoclosure () -> Int) throws(Exceeded) {
        guard self == .any || (self == .small && byteCount() <= MemoryShare.smallBytes) else { throw Exceeded() }
    }
}
