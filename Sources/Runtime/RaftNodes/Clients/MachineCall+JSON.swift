internal import RaftProcess
internal import RaftProtocol
internal import RaftTransport

extension MachineCall {
    /// Translates a query in JSON, serves it like any other, and translates its answer.
    func askJSON() throws {
        var request = try AskRequest(decoding: call.request)
        guard request.query.count <= JSONCall.maximumBytes else {
            throw RPCStatus(refusing: "the query has more than \(JSONCall.maximumBytes) bytes of JSON; send less")
        }
        let translation: JSONCall
        do { translation = JSONCall.query(try service.rules.query(named: request.name, in: group).type) } catch {
            throw status(for: error)
        }
        let subject = translation.subject("", StableHash.fnv(request.query))
        if let hold = node.traps?.refusal(of: subject) { throw RPCStatus(hold) }
        request.query = try translate(request.query, subject) { try translation.encode(json: $0) }
        request.known = []

        let splitter = ServerCall.Splitter(call, into: ClientMethods.ask) { [self] _, result in
            loop.post(Block { [self] in failing { try respond(with: result.get(), translation, subject) } })
        }
        service.serve(splitter.call(at: 0, request.encoded()), on: node, group: group, loop: loop)
    }

    private func respond(with bytes: [UInt8], _ translation: JSONCall, _ subject: TrapSubject) throws {
        var response = try AskResponse(decoding: bytes)
        response.answer = try translate(response.answer, subject) { Array(try translation.decodeResult($0).utf8) }
        guard response.answer.count <= Responder.maximumResultBytes else {
            throw RPCStatus(refusing: "the answer has \(response.answer.count) bytes as JSON; ask for less")
        }
        call.respond(response.encoded())
    }

    private func translate(_ bytes: [UInt8], _ subject: TrapSubject, _ body: ([UInt8]) throws -> [UInt8])
        throws(RPCStatus) -> [UInt8]
    {
        do {
            guard let traps = node.traps else { return try body(bytes) }
            return try traps.run(
                { [caller] in subject.from(caller) }, refuse: { [call] in call.fail(RPCStatus($0)) },
                progress: CodingAllowance(byteCount: bytes.count), { try body(bytes) })
        } catch {
            throw RPCStatus(refusing: HTTPFailure(error).message)
        }
    }
}
