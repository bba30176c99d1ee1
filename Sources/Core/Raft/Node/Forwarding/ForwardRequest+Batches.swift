// Several commands in one forwarded request, and several outputs in one reply.

extension ForwardRequest {
    package var commandCount: Int { ends?.count ?? 1 }

    /// The place of a command in `payload`.
    func range(at position: Int) -> Range<Int> { ends?.range(at: position) ?? payload.indices }

    /// Returns a request for some of the commands, which keep their ids.
    ///
    /// - Parameter positions: not empty.
    func part(_ positions: Range<Int>) -> ForwardRequest {
        guard let ends, positions != ends.indices else { return self }
        let start = ends.range(at: positions.lowerBound).lowerBound
        var part = self
        part.id = id &+ UInt64(positions.lowerBound)
        part.payload = Array(payload[start..<ends[positions.upperBound - 1]])
        part.ends = positions.count == 1 ? nil : ends[positions].map { $0 - start }
        return part
    }
}

extension ForwardReply {
    /// An output may have this size, a little less than 4 MiB, so that its reply fits into a message between members.
    static let maximumOutputBytes = 31 << 17
    /// Outputs share a reply up to this size.
    static let maximumSharedBytes = 64 << 10

    package var commandCount: Int { ends?.count ?? 1 }

    /// The result of one of the commands.
    func result(at position: Int) -> Result<ArraySlice<UInt8>, RaftError> {
        result.map { $0[ends?.range(at: position) ?? $0.indices] }
    }

    /// Returns the replies to commands whose ids count up from `firstID`. Consecutive outputs share a reply, and each error
    /// has its own.
    static func replies(from firstID: UInt64, _ results: some Sequence<Result<ArraySlice<UInt8>, RaftError>>)
        -> [ForwardReply]
    {
        var replies: [ForwardReply] = []
        var id = firstID
        var outputs: [UInt8] = []
        var ends: [Int] = []
        func endOutputs() {
            guard !ends.isEmpty else { return }
            var reply = ForwardReply(id: id &- UInt64(ends.count), result: .success(exchange(&outputs, with: [])))
            if ends.count > 1 { reply.ends = ends }
            replies.append(reply)
            ends = []
        }
        for result in results {
            switch result {
            case .success(let output):
                if outputs.count + output.count > maximumSharedBytes { endOutputs() }
                outputs += output
                ends.append(outputs.count)
            case .failure(let error):
                endOutputs()
                replies.append(ForwardReply(id: id, result: .failure(error)))
            }
            id &+= 1
        }
        endOutputs()
        return replies
    }
}

extension [Int] {
    /// For the ends of parts that lie back to back: the place of one part.
    func range(at position: Int) -> Range<Int> { (position == 0 ? 0 : self[position - 1])..<self[position] }
}
