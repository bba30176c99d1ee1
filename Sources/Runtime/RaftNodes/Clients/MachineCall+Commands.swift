internal import RaftProcess
internal import RaftProtocol
internal import RaftTransport

extension MachineCall {
    func propose() throws(RPCStatus) {
        guard acceptsCommands, let outputs = service.outputs else { throw denial("send commands") }
        let (requests, forwards, wantsIDs) = try commands()
        observed?.begin { list in requests.map { list.position(ofCommand: $0.command) } }
        try call.count(as: requests.count)
        let traps = node.traps
        let entries = wantsIDs ? requests.map { _ in AppliedEntry() } : []
        let responder = Responder(call: call, kept: service.kept, observed: observed, entries: entries)
        let scope = BatchScope(count: requests.count, traps) { [caller] in
            TrapSubject(requests[$0].command, of: Machine.Command.self).from(caller)
        }
        var (commands, refusals): ([EncodedCommand], [RPCStatus?]) = ([], [])
        commands.reserveCapacity(requests.count)
        refusals.reserveCapacity(requests.count)
        let screen = service.screen(self)
        var decoded: [Machine.Command]? = screen == nil ? nil : []
        var buffer: [UInt8] = []
        scope.run(refusingThrough: responder) {
            for (position, request) in requests.enumerated() {
                scope.enter(position)
                do throws(RPCStatus) {
                    // Decoding an oversized command can take so long that it counts as a hang.
                    try node.check(commandBytes: request.command.count)
                    if let refusal = traps?.refusal(of: request.command, for: Machine.self) {
                        throw RPCStatus(refusal)
                    }
                    var command = try admit(request, noting: &decoded, buffer: &buffer)
                    if wantsIDs { command.entry = entries[position] }
                    commands.append(command)
                    refusals.append(nil)
                } catch {
                    refusals.append(error)
                }
            }
        }
        var options = ProposalOptions(call, forwards: forwards)
        options.trace = observed?.trace
        // The sender of a batch has many commands, and learns from a refusal how few to send. A single one keeps its place.
        if requests.count > 1 { options.turn = .returnable }
        let batch = AdmittedBatch(commands: commands, refusals: refusals)
        var checks: [BatchCheck] = []
        let timeout = call.timeout ?? ServerCall.longestWait
        if let client, let check = node.sessionCheck(of: commands, for: client.name, within: timeout) {
            checks.append(check)
        }
        if let screen, let decoded {
            let sessions = commands.map(\.session)
            checks.append { screen(decoded, sessions, $0) }
        }
        guard !checks.isEmpty else { return propose(batch, options, outputs, scope, responder) }
        Self.run(checks[...], found: commands.map { _ in nil }) { [self, options] result in
            switch result {
            case .failure(let error): responder.fail(RPCStatus(error))
            case .success(let further):
                loop.post(Block { [self] in propose(batch.refusing(further), options, outputs, scope, responder) })
            }
        }
    }

    /// Runs the checks in turn, and keeps the first refusal of each command.
    private static func run(
        _ checks: ArraySlice<BatchCheck>, found: [RPCStatus?],
        completion: @escaping @Sendable (Result<[RPCStatus?], RaftError>) -> Void
    ) {
        guard let check = checks.first else { return completion(.success(found)) }
        check { result in
            guard case .success(let further) = result else { return completion(result) }
            run(checks.dropFirst(), found: zip(found, further).map { $0 ?? $1 }, completion: completion)
        }
    }

    private func propose(
        _ batch: AdmittedBatch, _ options: ProposalOptions, _ outputs: OutputCodec<Machine.Output>, _ scope: BatchScope,
        _ responder: Responder
    ) {
        node.propose(batch.commands, for: caller, options: options, encode: outputs.encode) {
            [refusals = batch.refusals, loop] replies in
            // Stored replies need none of the program's code, and so no other thread.
            if replies.allSatisfy({ if case .stored = $0 { true } else { false } }) {
                return responder.respond(replies, besides: refusals, scope)
            }
            loop.post(
                Block {
                    scope.run(refusingThrough: nil) {
                        responder.respond(replies, besides: refusals, scope)
                    }
                })
        }
    }

    private func commands() throws(RPCStatus) -> ([ReceivedCommand], forwards: Bool, wantsIDs: Bool) {
        guard [ClientMethods.proposeBatch.id, ClientMethods.proposeBatchWithKeys.id].contains(call.method.id) else {
            let request = try ProposeRequest(decoding: call.request)
            let key = try keys(request.key.isEmpty ? [] : [request.key], commandCount: 1).first
            let command = ReceivedCommand(
                command: ([0] + request.command).dropFirst(), session: request.session, key: key)
            return ([command], request.forwards, request.wantsID)
        }
        let batch = try ProposeBatchRequest(decoding: call.request)
        var commands = zip(batch.commands, batch.sessions).map { ReceivedCommand(command: $0, session: $1) }
        for (position, key) in try keys(batch.keys, commandCount: commands.count).enumerated() {
            commands[position].key = key
        }
        return (commands, false, batch.wantsIDs)
    }

    /// Returns a key for each command, or none if the method has none.
    private func keys(_ given: [[UInt8]], commandCount: Int) throws(RPCStatus) -> [String] {
        guard [ClientMethods.proposeWithKey.id, ClientMethods.proposeBatchWithKeys.id].contains(call.method.id) else {
            if given.isEmpty { return [] }
            throw RPCStatus(refusing: "a command with a key needs ProposeWithKey or ProposeBatchWithKeys")
        }
        guard given.count == commandCount else {
            throw RPCStatus(refusing: "\(call.method.name) needs a key for each command")
        }
        return try given.map { bytes throws(RPCStatus) in
            guard let text = String(validating: bytes, as: UTF8.self) else {
                throw RPCStatus(refusing: "the key is not UTF-8")
            }
            return text
        }
    }

    /// Decodes a command, asks whether the caller may send it, and returns it as it enters the log.
    private func admit(_ request: ReceivedCommand, noting decoded: inout [Machine.Command]?, buffer: inout [UInt8])
        throws(RPCStatus) -> EncodedCommand
    {
        let command = try decode(command: request.command)
        do throws(ClientRefusal) { try service.rules.admit(command, from: client, in: group) } catch {
            throw status(for: error, detail: TrapSubject(request.command, of: Machine.Command.self).text)
        }
        if let refusal = node.admissionRefusal(of: command) { throw RPCStatus(refusal) }
        var encoded = EncodedCommand(
            slice: try encode(command, decodedFrom: request.command, in: &buffer),
            requiredVersion: command.requiredVersion,
            session: request.session)
        if let key = request.key {
            do throws(RaftError) { encoded.key = try KeyHeader(key, of: caller, for: command) } catch {
                throw RPCStatus(error)
            }
        }
        decoded?.append(command)
        return encoded
    }

    /// A client's own bytes must not enter the log. A decoder may accept what the encoder refuses, ignore a part that
    /// another release would read, or fill in a missing part differently on each member.
    ///
    /// - Parameter bytes: is used again for the next command if the client has encoded this one as the node does.
    private func encode(
        _ command: Machine.Command, decodedFrom given: ArraySlice<UInt8>, in bytes: inout [UInt8]
    ) throws(RPCStatus) -> ArraySlice<UInt8> {
        bytes.removeAll(keepingCapacity: true)
        bytes.reserveCapacity(given.count + 32)
        command.encode(into: &bytes)
        guard bytes[...] != given else { return given }
        defer { bytes = [] }
        guard !command.isCertainlyDecodable else { return bytes[...] }
        do { _ = try node.codingMode.run { try Machine.Command(decoding: ([0] + bytes).dropFirst()) } } catch {
            throw RPCStatus(
                refusing: RaftError(undecodable: Machine.Command.self, error, byteCount: bytes.count).message)
        }
        return bytes[...]
    }
}

private struct ReceivedCommand {
    /// As in the log, a program's decoder gets a slice that does not begin at index 0.
    let command: ArraySlice<UInt8>
    let session: SessionRequest?
    var key: String?
}

extension Responder {
    /// - Parameter refusals: for each command of the batch; nil for those that have a reply.
    fileprivate func respond(_ replies: [EncodedReply], besides refusals: [RPCStatus?], _ scope: BatchScope) {
        var next = 0
        respond(count: refusals.count) { position in
            if let refusal = refusals[position] { return .failure(refusal) }
            defer { next += 1 }
            scope.enter(position)
            return replies[next].bytesForClient.mapError { RPCStatus($0) }
        }
    }
}

extension EncodedReply {
    fileprivate var bytesForClient: Result<ArraySlice<UInt8>, RaftError> {
        let result = bytes
        guard case .success(let bytes) = result, bytes.count > Responder.maximumResultBytes else { return result }
        return .failure(
            RaftError(
                .replyDropped,
                "the command was applied, but its output has \(bytes.count) bytes, the limit is \(Responder.maximumResultBytes); return less",
                outcome: .unknown))
    }
}
