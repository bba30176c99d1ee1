internal import RaftTransport

/// How large the answer to a read may be now.
///
/// Each of the two threads that read counts an answer before it begins the next one. So no memory needs to be reserved
/// for an answer whose size is not known yet.
enum AnswerRoom: Equatable {
    case any
    /// The read may try, and must wait if its answer is larger than ``MemoryShare/smallBytes``.
    case small
    case none
    /// The read has found that its answer is larger than usual, and this many bytes are reserved for it.
    case reserved(Int)

    /// Thrown by a read whose answer does not fit.
    struct Exceeded: Error {
        /// What must be reserved for the answer, if that is more than usual.
        var neededBytes: Int?
    }

    /// - Parameters:
    ///   - memory: nil for a caller without a limit.
    ///   - isAdmitted: whether the read has waited for its turn.
    ///   - neededBytes: what it has asked for.
    init(_ memory: MemoryShare?, isAdmitted: Bool, neededBytes: Int? = nil) {
        if let neededBytes {
            self = .reserved(neededBytes)
        } else if let memory, !isAdmitted, !memory.hasRoom {
            self = memory.hasRoomForSmall ? .small : .none
        } else {
            self = .any
        }
    }

    func check(_ byteCount: @autoclosure () -> Int) throws(Exceeded) {
        guard self != .none, self != .small || byteCount() <= MemoryShare.smallBytes else { throw Exceeded() }
    }
}
