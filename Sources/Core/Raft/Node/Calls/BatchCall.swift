/// A caller that waits for the replies to consecutive entries. It stands at the index of each of them.
///
/// Usually one such call serves a whole batch, and an error ends all commands that have no reply yet. Where commands must
/// end separately, as when an election cuts off the last ones, they get a *part*: another call that passes its replies on
/// to this one.
final class BatchCall<Output: Sendable>: TypedCall<Output>, @unchecked Sendable {
    // @unchecked: only the thread that has taken the replies uses `completion`. The leader sets `firstIndex` before the
    // Applier gets the call.
    typealias Completion = @Sendable ([EncodedReply]) -> Void

    private let count: Int
    private let takesStored: Bool
    private let encode: RunOutputs<Output>.Encode
    private let replies: Locked<BatchReplies<EncodedReply>>
    private var completion: Completion?
    /// Not set for a single command.
    private var firstIndex: LogIndex?
    /// Those who wait for the commands, if each can leave by itself. Set before others see the call.
    var callers: Locked<[CommandCall]>?

    /// - Parameter count: at least 1.
    required init(
        count: Int, takesStored: Bool, encode: @escaping RunOutputs<Output>.Encode, completion: @escaping Completion
    ) {
        self.count = count
        self.takesStored = takesStored
        self.encode = encode
        self.completion = completion
        replies = Locked(BatchReplies(count: count))
    }

    override var isAbandoned: Bool { isSettled || callers?.withLock { $0.allSatisfy(\.isSettled) } == true }

    override func noteAppended(at first: LogIndex) { firstIndex = first }

    private func position(ofEntry index: LogIndex) -> Int { index.distance(above: firstIndex ?? index) }

    // MARK: Parts

    func part(_ positions: Range<Int>, takesStored: Bool) -> BatchCall {
        if positions.count == count, takesStored == self.takesStored { return self }
        return BatchCall(count: positions.count, takesStored: takesStored, encode: encode) { [self] ofPart in
            update { replies in
                for (position, reply) in zip(positions, ofPart) { replies.set(reply, at: position) }
            }
        }
    }

    override func part(at position: Int) -> PendingCall { part(position..<position + 1, takesStored: takesStored) }

    override func part(ofEntry index: LogIndex) -> PendingCall { part(at: position(ofEntry: index)) }

    // MARK: Replies

    override func succeed(stored bytes: ArraySlice<UInt8>, ofEntry index: LogIndex) -> Bool {
        guard takesStored else { return false }
        update { $0.set(.stored(bytes), at: position(ofEntry: index)) }
        return true
    }

    override func succeed(from values: [Output], at start: Int, ofEntry index: LogIndex, maximumCount: Int) -> Int {
        let run: any EncodingOutputs = RunOutputs(values, encode: encode)
        let first = position(ofEntry: index)
        var takenCount = 0
        update { replies in
            // A command that has failed may have lost its entry, so the values from there on may belong to others.
            while takenCount < maximumCount {
                let output = UnencodedOutput(run: run, position: start + takenCount)
                guard replies.set(.unencoded(output), at: first + takenCount) else { return }
                takenCount += 1
            }
        }
        return max(takenCount, 1)
    }

    /// Takes the leader's output for a command that was forwarded.
    func succeed(forwarded bytes: ArraySlice<UInt8>, at position: Int, decodedBy codec: OutputCodec<Output>?) throws {
        if takesStored { return update { $0.set(.stored(bytes), at: position) } }
        guard let codec else { return }
        let run = RunOutputs([try codec.decode(bytes)], encode: encode)
        update { $0.set(.unencoded(UnencodedOutput(run: run, position: 0)), at: position) }
    }

    override func failed(_ error: RaftError) { update { $0.failMissing(with: error) } }

    @inline(__always)
    private func update(_ change: (inout BatchReplies<EncodedReply>) -> Void) {
        let complete = replies.withLock { replies in
            change(&replies)
            return replies.takeIfComplete()
        }
        if let complete { finish(with: complete) }
    }

    private func finish(with replies: [EncodedReply]) {
        // This lets the node drop the call. It may keep it for a while, so the closure is released here.
        _ = claim()
        let callback = completion
        completion = nil
        callback?(replies)
    }
}
