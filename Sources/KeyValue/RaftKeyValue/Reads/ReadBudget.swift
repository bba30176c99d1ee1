internal import Synchronization

/// Limits how much of the state one read may visit. One thread at a time reads with it; any thread may end it.
package final class ReadBudget: @unchecked Sendable {
    // @unchecked: only the reading thread uses `leftBytes`.
    /// Thrown by a read that visits too much, or whose budget has ended.
    package struct Exceeded: Error {}

    /// Visiting a key takes about as long as copying and encoding this many bytes.
    static let visitBytes = 256

    var leftBytes = Int.max
    private let isEnded = Atomic<Bool>(false)

    func charge(_ byteCount: Int) throws(Exceeded) {
        leftBytes -= byteCount
        guard leftBytes >= 0, !isEnded.load(ordering: .relaxed) else { throw Exceeded() }
    }

    func end() { isEnded.store(true, ordering: .relaxed) }
}
