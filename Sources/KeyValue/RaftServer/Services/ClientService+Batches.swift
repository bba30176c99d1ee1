internal import Raft
internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

// Batches of writes. Plain puts become one proposal, and are answered together if all succeed. In every other case each
// write becomes an ordinary call, so that it is checked, recorded and refused by the same code as one that arrives alone.

extension ClientService {
    func writeBatch(_ call: ServerCall) throws(RPCStatus) {
        let batch = try WriteBatchRequest(decoding: call.request)
        call.count(under: batch.method)
        try call.count(as: batch.requests.count)
        guard var commands = plainPuts(in: batch, byteCount: call.request.count),
            screen.admits(commands.lazy.map(\.session), of: call.principal.name)
        else {
            for write in Self.split(call, batch) { writeKey(write) }
            return
        }
        commands[0].trace = call.span?.context
        // The outputs are read as values, and never encoded.
        node.propose(commands, options: ProposalOptions(call, forwards: false)) { _ in
            .success([])
        } completion: { replies in
            if let response = Self.response(toPuts: replies) { return call.respond(response) }
            for (write, reply) in zip(Self.split(call, batch), replies) {
                self.answer(plainPut: write, reply.result)
            }
        }
    }

    /// Returns a call for each write. The batch is answered when all of them are.
    private static func split(_ call: ServerCall, _ batch: WriteBatchRequest) -> [ServerCall] {
        let replies = Locked(BatchReplies<Result<[UInt8], RPCStatus>>(count: batch.requests.count))
        let splitter = ServerCall.Splitter(call, into: batch.method) { position, answer in
            let short = answer.mapError { RPCStatus($0.code, $0.message.cut(toBytes: 1024), details: $0.details) }
            let answers = replies.withLock { replies in
                replies.set(short, at: position)
                return replies.takeIfComplete()
            }
            guard let answers else { return }
            var failures: [RPCStatus.Code] = []
            for case .failure(let status) in answers { failures.append(status.code) }
            call.count(failures: failures)
            call.respond(BatchResponse(results: answers).encoded())
        }
        return batch.requests.indices.map { splitter.call(at: $0, Array(batch.requests[$0])) }
    }

    /// Returns nil unless all writes are valid puts that need no permission and no forwarding.
    private func plainPuts(in batch: WriteBatchRequest, byteCount: Int) -> [EncodedCommand]? {
        guard batch.method.id == ClientMethods.put.id, !published.isRestricted else { return nil }
        var buffer = JoinedMessages(count: batch.requests.count, byteCount: byteCount)
        var sessions: [SessionRequest?] = []
        sessions.reserveCapacity(batch.requests.count)
        for request in batch.requests {
            let isPlain = request.withUnsafeBytes { bytes in
                guard let put = PutRequest.fields(ofPlain: bytes), !put.forwards,
                    fitsPlainPut(key: put.key, value: put.value)
                else { return false }
                buffer.append { StoreCommand.writePut(key: put.key, value: put.value, to: &$0) }
                sessions.append(put.session)
                return true
            }
            guard isPlain else { return nil }
        }
        var nextSession = sessions.makeIterator()
        return buffer.map { bytes in
            var command = EncodedCommand(slice: bytes, requiredVersion: 0, session: nextSession.next() ?? nil)
            command.takesStoredReply = false
            return command
        }
    }

    /// Returns nil unless all puts have succeeded.
    private static func response(toPuts replies: [EncodedReply]) -> [UInt8]? {
        var buffer = JoinedMessages(count: replies.count, byteCount: 12 * replies.count)
        for reply in replies {
            guard case .done(let revision, let previous)? = reply.output else { return nil }
            buffer.append { PutResult(revision: revision, previousRevision: previous).write(to: &$0) }
        }
        return BatchResponse.encode(buffer.map { .success($0) }, rest: 0)
    }
}

/// Messages in one buffer, which saves an allocation for each.
private struct JoinedMessages {
    private var writer: WireWriter
    private var ranges: [Range<Int>] = []

    /// The arguments only reserve memory.
    init(count: Int, byteCount: Int) {
        writer = WireWriter(capacity: byteCount)
        ranges.reserveCapacity(count)
    }

    mutating func append(_ write: (inout WireWriter) -> Void) {
        let start = writer.bytes.count
        write(&writer)
        ranges.append(start..<writer.bytes.count)
    }

    func map<Value>(_ make: (ArraySlice<UInt8>) -> Value) -> [Value] { ranges.map { make(writer.bytes[$0]) } }
}

extension EncodedReply {
    fileprivate var output: KeyValueOutput? {
        guard case .unencoded(let output) = self else { return nil }
        return output.value(as: KeyValueOutput.self)
    }

    /// For a command that takes no stored reply.
    fileprivate var result: Result<KeyValueOutput, RaftError> {
        if let output { return .success(output) }
        if case .failure(let error) = self { return .failure(error) }
        return .failure(RaftError(.replyDropped, "the write was applied, but its result is lost", outcome: .unknown))
    }
}
