/// A caller of `write` or `propose`, who waits for one command of a batch. It can fail by itself, at its deadline or when
/// it is cancelled. The batch then goes on without it.
class CommandCall: TaskCall, @unchecked Sendable {
    // @unchecked: the thread that has claimed the call sets `reply` before the call ends.
    private var reply: EncodedReply?

    /// Call it once, when the call has ended. Nil if it has an ``ownError``.
    final func takeReply(noting delay: BatchDelay) -> EncodedReply? {
        guard let reply = reply.take() else { return nil }
        delay.noteContinued()
        return reply
    }

    /// Call it after ``BatchDelay/noteAnswered(_:)``. Returns false if the caller no longer waits.
    @discardableResult
    final func succeed(_ reply: consuming EncodedReply, noting delay: BatchDelay) -> Bool {
        guard claim() else {
            delay.noteContinued()
            return false
        }
        self.reply = reply
        counter?.succeed(since: timedSince)
        end()
        return true
    }

    override func failed(_ error: RaftError) {
        counter?.fail(error)
        super.failed(error)
    }
}
