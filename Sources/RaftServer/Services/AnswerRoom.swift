internal import RaftTransport

/// How large the answer to a read may be now.
///
/// Each of the two threads that read counts an answer before it begins the next one. So no memory needs to be reserved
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
    ///   - isAdmitted: whether the read has waited for its turn.
    init(_ memory: MemoryShare?, isAdmitted: Bool) {
        if let memory, !isAdmitted, !memory.hasRoom {
            self = memory.hasRoomForSmall ? .small : .none
        } else {
            self = .any
        }
    }

    func check(_ byteCount: @autoclosure () -> Int) throws(Exceeded) {
        guard self == .any || (self == .small && byteCount() <= MemoryShare.smallBytes) else { throw Exceeded() }
    }
}
