// The way of every command from its caller to the node's mailbox.

extension RaftNode {
    /// Like ``propose(_:)``, for a command that cannot be part of a group. Its pending call resumes the task directly.
    func ownOutput(of command: Machine.Command, _ options: WriteOptions) async throws(RaftError) -> Machine.Output {
        let call = pendingCallType.init()
        do {
            return try await withTaskCancellationHandler {
                try await withUnsafeThrowingContinuation { task in
                    call.resume(task)
                    post(command, options, call)
                    call.cancelIfProposedAndCancelled(outcome: .unknown)
                }
            } onCancel: {
                call.cancelIfProposedAndCancelled(outcome: .unknown)
            }
        } catch {
            throw RaftError(error, or: .invariantViolated)
        }
    }

    func post(
        _ command: Machine.Command, _ options: WriteOptions,
        _ completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        post(command, options, pendingCallType.init(completion))
    }

    private func post(_ command: Machine.Command, _ options: WriteOptions, _ call: PendingCall) {
        let payload: [UInt8]
        do { payload = try encode(command, options) } catch { return call.fail(error) }
        call.trace = trace(options)
        let proposal = Proposal(
            kind: options.request == nil ? .command : .sessionCommand, payload: payload, term: options.term, call: call,
            forward: options.forward?(call, options.timeout.map { loop.now + $0 }))
        offer(.propose(proposal), call)
        if options.timeout != nil { setDeadline(call, options) }
    }

    func setDeadline(_ call: PendingCall, _ options: WriteOptions) {
        deadlines.add(call, within: options.timeout, "there was no result", outcome: .unknown)
    }

    /// Checks and encodes a command. Every command takes this path.
    func encode(_ command: Machine.Command, _ options: WriteOptions) throws(RaftError) -> [UInt8] {
        if let timeout = options.timeout, timeout <= .zero {
            throw RaftError(.deadlineExceeded, "the deadline passed before the command was proposed")
        }
        if command.requiredVersion > 0, let refusal = refusal(ofVersion: command.requiredVersion) { throw refusal }
        var payload: [UInt8] = []
        options.request?.encode(into: &payload)
        if let form = settings.dataForm {
            encode(command, in: form, into: &payload)
        } else {
            command.encode(into: &payload)
        }
        guard payload.count <= settings.maximumCommandBytes else {
            throw RaftError(
                .tooLarge,
                "a command of \(payload.count) bytes is above the limit of \(settings.maximumCommandBytes) (maximumCommandBytes)"
            )
        }
        guard !command.isCertainlyDecodable else { return payload }
        do {
            let front = options.request == nil ? 0 : SessionRequest.headerSize
            _ = try Machine.Command(decoding: payload[front...])
        } catch {
            throw Self.undecodable(error, byteCount: payload.count)
        }
        return payload
    }

    @inline(never)
    private func encode(_ command: Machine.Command, in form: DataForm, into payload: inout [UInt8]) {
        form.using { [handle, raises = settings.raisesClusterVersion] in
            handle.withStatus { status in
                // A sole member is the only reader, and raises the version before it adds another one.
                raises && status.configuration?.members.map(\.id) == [status.id] ? .newest : status.clusterVersion
            }
        } _: {
            command.encode(into: &payload)
        }
    }

    @inline(never)
    private static func undecodable(_ error: any Error, byteCount: Int) -> RaftError {
        if let error = error as? UnencodableValue {
            return RaftError(
                .corrupt,
                "the command cannot be encoded, and is not proposed: \(error.reason). Correct the value in \(Machine.Command.self)"
            )
        }
        return RaftError(
            .corrupt,
            "the command cannot be decoded from the \(byteCount) bytes that it was encoded to, and was not proposed: \(error). It would stop every member; correct the command or the encoding of \(Machine.Command.self)"
        )
    }

    /// The trace that a command belongs to, if it is sampled.
    @inline(__always)
    func trace(_ options: WriteOptions) -> TracedCall? { hasTracer ? sampledTrace(options) : nil }

    @inline(never)
    private func sampledTrace(_ options: WriteOptions) -> TracedCall? {
        guard let span = options.trace ?? settings.tracer?.currentSpan, span.isSampled else { return nil }
        return TracedCall(span, since: loop.now)
    }
}
