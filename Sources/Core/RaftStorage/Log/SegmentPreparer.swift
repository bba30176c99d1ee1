internal import Raft

/// Creates segments before they are needed, on a loop of its own: filling 64 MiB with zeros takes longer than any write
/// should wait.
///
/// The next segment is filled while the current one is written, 1.5 times as fast, so that the disk never has much to
/// do at once. Filling it all at once delayed writes by a third of a second (measured with three members on one disk).
final class SegmentPreparer: Activated {
    private struct State {
        /// Complete and unused, in order.
        var ready: [Segment]
        /// The number of the next segment to create; 0 when there is none. A segment that is in use must not be created
        /// again.
        var wanted: UInt64 = 0
        /// The written share of the current segment, from 0 to 1.
        var written = 0.0
        var isClosed = false
        /// The error of the last attempt to create the next segment, if the disk was full.
        var shortage: RaftError?
        /// The error that makes an already named segment unusable. The segment is not created again, because that would
        /// overwrite the existing file, and the failed operation is not retried. The next start finds a segment like
        /// any other.
        var failure: RaftError?
    }

    private typealias Begin = @Sendable (_ number: UInt64) throws(RaftError) -> SegmentDraft

    private let state: Locked<State>
    /// The segment being created. This lock is held while a segment is filled, which takes as long as many writes: a
    /// caller that needs the segment waits here. `state` is never held during that time, because every write reads it.
    private let making = Locked<SegmentDraft?>(nil)
    private let loop: (any Loop)?
    private let begin: Begin

    /// - Parameter loop: the loop that creates segments in advance; nil creates each one when it is needed.
    init(
        ready: [Segment], loop: (any Loop)?,
        begin: @escaping @Sendable (_ number: UInt64) throws(RaftError) -> SegmentDraft
    ) {
        state = Locked(State(ready: ready))
        self.loop = loop
        self.begin = begin
    }

    /// Starts creating segment `number` in the background, in step with the current segment, which is written up to
    /// `position` of `size`.
    func prepare(_ number: UInt64, behind position: Int, of size: Int) {
        guard let loop else { return }
        state.withLock {
            $0.wanted = number
            $0.written = Double(position) / Double(size)
        }
        loop.post(self)
    }

    /// Reports that the current segment is written up to `position` of `size`.
    func follow(_ position: Int, of size: Int) {
        guard let loop else { return }
        let isWanted = state.withLock { state in
            state.written = Double(position) / Double(size)
            return state.wanted > 0
        }
        if isWanted { loop.post(self) }
    }

    func activate() {
        making.withLock { draft in
            let (number, share) = state.withLock { state -> (UInt64, Double) in
                if state.isClosed || !state.ready.isEmpty { state.wanted = 0 }
                // After a shortage, fill the whole segment: only that shows whether there is enough space again.
                return (state.wanted, state.shortage == nil ? min(state.written * 1.5, 1) : 1)
            }
            guard number > 0 else { return }
            do {
                guard let segment = try make(number, filling: share, &draft) else { return }
                state.withLock { $0.ready.append(segment) }
            } catch {
                // The error is not lost: `take` tries again and throws it.
            }
            state.withLock { $0.wanted = 0 }
        }
    }

    /// Creates a segment, or fills a share of it. Records the error if the disk is full.
    private func make(
        _ number: UInt64, filling share: Double, _ draft: inout SegmentDraft?
    ) throws(RaftError) -> Segment? {
        if let failure = state.withLock({ $0.failure }) { throw failure }
        do throws(RaftError) {
            var current = if let draft { draft } else { try begin(number) }
            draft = nil
            try current.fill(through: Int(Double(current.size) * share))
            guard current.isFilled else {
                draft = current
                return nil
            }
            try current.takeName()
            let segment: Segment
            do throws(RaftError) { segment = try current.open() } catch {
                state.withLock { $0.failure = error }
                throw error
            }
            state.withLock { $0.shortage = nil }
            return segment
        } catch {
            state.withLock { $0.shortage = error.code == .outOfSpace ? error : nil }
            throw error
        }
    }

    /// The error that prevents the next segment from being created; nil when it exists, or when no attempt has failed.
    var shortage: RaftError? { state.withLock { $0.shortage } }

    /// The number of the newest segment that is complete and unused.
    var newestReady: UInt64? { state.withLock { $0.ready.last?.number } }

    /// Returns segment `number`: the one created in advance, after waiting for it if necessary, or a new one.
    func take(_ number: UInt64) throws(RaftError) -> Segment {
        try making.withLock { draft throws(RaftError) in
            let ready = state.withLock { state -> Segment? in
                // Cancel a background request that has not started yet; it would be too late.
                state.wanted = 0
                return state.ready.first?.number == number ? state.ready.removeFirst() : nil
            }
            if let ready { return ready }
            guard let made = try make(number, filling: 1, &draft) else {
                throw RaftError(.invariantViolated, "segment \(number) of the log was filled but is not complete")
            }
            return made
        }
    }

    func close() {
        making.withLock { draft in
            draft?.discard()
            draft = nil
            state.withLock { state in
                state.isClosed = true
                for segment in state.ready { segment.file.close() }
                state.ready = []
            }
        }
    }
}
