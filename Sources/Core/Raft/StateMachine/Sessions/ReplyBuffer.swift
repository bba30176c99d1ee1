/// Gathers consecutive replies of one session, so that they are stored in one allocation.
///
/// A reply keeps that whole allocation alive. So sessions never share one, and it is small unless it holds a single reply.
struct ReplyBuffer {
    struct Reply {
        let request: SessionRequest
        /// The position of its output in the run.
        let output: Int
        fileprivate let range: Range<Int>
    }

    static let maximumBytes = 1024

    private var bytes: [UInt8] = []
    private var replies: [Reply] = []

    /// Whether a reply may join the gathered ones. Otherwise, drain those first.
    func accepts(byteCount: Int, of session: SessionID) -> Bool {
        guard let last = replies.last else { return true }
        return last.request.session == session && bytes.count + byteCount <= Self.maximumBytes
    }

    mutating func append(_ reply: [UInt8], to request: SessionRequest, output: Int) {
        replies.append(Reply(request: request, output: output, range: bytes.count..<bytes.count + reply.count))
        bytes += reply
    }

    /// Removes the replies, and passes them to `body` in order.
    mutating func drain(_ body: (Reply, ArraySlice<UInt8>) -> Void) {
        // Small replies are copied, because the buffer has spare capacity and is used again.
        let isReused = bytes.count <= Self.maximumBytes
        let shared = isReused ? bytes.withUnsafeBufferPointer { [UInt8]($0) } : bytes
        for reply in replies { body(reply, shared[reply.range]) }
        replies.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: isReused)
    }
}
