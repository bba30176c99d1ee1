internal import RaftTransport

/// gRPC over HTTP/2: a response consists of header fields, messages, and trailers with the status.
extension HTTP2Connection {
    private static let encodings = Gzip.shared == nil ? "identity" : "identity,gzip"

    func beginCall(_ headers: CallHeaders, _ stream: HTTP2Stream) {
        if headers.path != lastCalled.path { lastCalled = (headers.path, services.calls[headers.path]) }
        guard let entry = lastCalled.entry else {
            return refuse(stream, RPCStatus(.unimplemented, EtcdServices.missing(headers.path)), nil)
        }
        do throws(RPCStatus) {
            guard !isQuiescing else { throw EtcdError.stopped }
            if headers.encoding != "identity" {
                guard headers.encoding == "gzip", let gzip = Gzip.shared else {
                    throw RPCStatus(
                        .unimplemented,
                        "grpc-encoding \(headers.encoding) is not supported; use one of \(Self.encodings)")
                }
                stream.reader.gzip = gzip
            }
            var timeout: Duration?
            if let text = headers.timeoutText {
                timeout = CallHeaders.timeout(text)
                guard timeout != nil else { throw RPCStatus(.internal, "malformed grpc-timeout: \(text)") }
            }
            guard unansweredCount < limits.maximumCallsInFlight else { throw EtcdError.tooManyRequests }
            let slot = try services.admit(entry.method, connection, requiresLeader: headers.requiresLeader)
            let caller = EtcdCaller(
                connection.principal, timeout: timeout, requiresLeader: headers.requiresLeader,
                answerMemory: connection.memory.answers, call: stream.id)
            switch entry.service {
            case .unary(let handler): stream.use = .call(entry.method, caller, slot, handler)
            case .waiting(let open), .stream(let open):
                let messages = MessageStream(caller, slot: slot, on: eventLoop) { [answers] output in
                    answers.post(.output(stream, output))
                }
                stream.use = .messages(entry.method, messages, open(messages))
            }
        } catch {
            refuse(stream, error, entry.method)
        }
    }

    /// Handles the messages that have arrived completely.
    func readMessages(_ stream: HTTP2Stream) {
        do throws(RPCStatus) {
            switch stream.use {
            case .call(let method, let caller, let slot, let handler):
                guard mayExpand(stream), let request = try stream.reader.next() else { return }
                stream.use = .answering(method, since: lastRead)
                unansweredCount += 1
                handler(
                    UnaryCall(caller, request: request, slot: slot) { [answers] result in
                        answers.post(.response(stream, result))
                    })
            case .messages(_, let messages, let handler):
                while !messages.isEnded, mayExpand(stream), let message = try stream.reader.next() {
                    handler.received(message)
                    releaseRequest(of: stream)
                }
            default: break
            }
        } catch {
            switch stream.use {
            case .call(let method, _, _, _): refuse(stream, error, method)
            case .messages(_, let messages, _): messages.end(error)
            default: break
            }
        }
    }

    func perform(_ answer: Answer) {
        switch answer {
        case .response(let stream, let result):
            unansweredCount -= 1
            releaseRequest(of: stream)
            guard case .answering(let method, let arrival) = stream.use else { return }
            switch result {
            case .success(let response):
                connection.ended(method, .ok)
                answeredCount &+= 1
                if unansweredCount == 0 || answeredCount % AcceptedConnection.callsPerTiming == 0 {
                    connection.answered(method, since: arrival)
                }
                stream.use = .finished
                codec.respond(response, on: stream.id)
            case .failure(let status): refuse(stream, status, method)
            }
        case .output(let stream, .message(let message)):
            guard case .messages = stream.use else { return }
            sendHead(on: stream)
            codec.write(message, isMessage: true, on: stream.id, isNoted: true)
        case .output(let stream, .end(let status)):
            guard case .messages(let method, _, let handler) = stream.use else { return }
            handler.ended()
            if let status { return refuse(stream, status, method) }
            connection.ended(method, .ok)
            stream.use = .finished
            sendHead(on: stream)
            codec.write(.callSuccess, on: stream.id, isLast: true)
        case .page(let stream, let answer): send(answer, on: stream)
        }
    }

    private func sendHead(on stream: HTTP2Stream) {
        guard !stream.hasResponseHead else { return }
        stream.hasResponseHead = true
        codec.write(.callHead, on: stream.id, isLast: false)
    }

    /// Ends a stream with an error. Without a message before it, header fields and trailers are one.
    ///
    /// - Parameter method: nil for a method that does not exist.
    func refuse(_ stream: HTTP2Stream, _ status: RPCStatus, _ method: Method?) {
        if let method { connection.ended(method, status.code) }
        stream.use = .finished
        var trailers: [ResponseFields.Field] = []
        if !stream.hasResponseHead {
            trailers = [.init(":status", "200"), .init("content-type", "application/grpc")]
        }
        trailers.append(.init("grpc-status", "\(status.code.rawValue)"))
        trailers.append(.init("grpc-message", PercentEncoding.encode(status.message)))
        // The standard asks for it beside this status, if compression may be the reason.
        if status.code == .unimplemented { trailers.append(.init("grpc-accept-encoding", Self.encodings)) }
        stream.hasResponseHead = true
        codec.write(.list(trailers), on: stream.id, isLast: true)
    }
}
