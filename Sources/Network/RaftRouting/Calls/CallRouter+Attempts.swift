package import Raft
package import RaftTransport

// Calls and their attempts. The first one goes to the node that usually serves such a call; a `NodeFinder` finds the
// others.

extension CallRouter {
    /// An attempt that has failed, or is overdue.
    package struct FailedAttempt: Sendable {
        let endpoint: String
        let status: RPCStatus
        /// When the whole call began.
        let begun: Duration
        /// Whether it is still open, so that its status says nothing about its effect.
        var isOverdue = false
        /// Where the answer to an overdue batch will arrive.
        var lateAnswer: OpenAttempts.Answer?

        package init(endpoint: String, status: RPCStatus, begun: Duration) {
            self.endpoint = endpoint
            self.status = status
            self.begun = begun
        }

        init(overdueAt endpoint: String, begun: Duration, lateAnswer: OpenAttempts.Answer? = nil) {
            self.init(endpoint: endpoint, status: OpenAttempts.overdueStatus, begun: begun)
            isOverdue = true
            self.lateAnswer = lateAnswer
        }
    }

    /// A larger request may itself keep a slow link so busy that the node seems silent.
    private static let maximumBytesToRepeatEarly = 64 << 10

    /// Makes a call, and repeats it as long as that is safe and there is time.
    ///
    /// - Parameters:
    ///   - needsLeader: whether the leader serves the call with fewer messages than other nodes, or alone.
    ///   - first: the node to ask first; nil for the best one.
    ///   - trace: the span of this call, if the caller has begun one.
    ///   - turn: set for a program's command, which waits for another turn if the cluster is overloaded.
    package func call<Response>(
        _ method: Method, _ request: [UInt8], isRead: Bool, in session: SessionRequest? = nil, needsLeader: Bool = true,
        first: String? = nil, trace: TraceContext? = nil, turn: WriteGate.Turn? = nil, _ timeout: Duration?,
        decode: (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) async throws(RaftClientError) -> Response {
        try await call(
            method, request, isRead: isRead, in: session, needsLeader: needsLeader, first: first, after: nil,
            traced: trace.map { CallerSpan($0) } ?? beginSpan(method), turn: turn, timeout, decode: decode)
    }

    /// - Parameters:
    ///   - failed: the first attempt of this call, if it has already been made.
    ///   - span: the span of this call, which ends with it; nil if it is not traced.
    package func call<Response>(
        _ method: Method, _ request: [UInt8], isRead: Bool, in session: SessionRequest? = nil, needsLeader: Bool,
        first: String?, after failed: FailedAttempt?, traced span: (any CallSpan)?, turn: WriteGate.Turn? = nil,
        _ timeout: Duration?,
        decode: (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) async throws(RaftClientError) -> Response {
        var response: Response?
        do throws(RaftClientError) {
            try await exchange(
                method, request, isRead: isRead, in: session, needsLeader: needsLeader, first: first, after: failed,
                traced: span, turn: turn, timeout
            ) { bytes throws(RPCStatus) in response = try Self.read(bytes, decode) }
            guard let response else { throw RaftClientError(.unavailable, "the call has ended without an answer") }
            span?.end(failure: nil)
            return response
        } catch {
            span?.end(failure: error.message)
            throw error
        }
    }

    /// The implementation of the above. It is not generic, because the compiler needed half a minute to specialize it for
    /// every type of answer.
    private func exchange(
        _ method: Method, _ request: [UInt8], isRead: Bool, in session: SessionRequest?, needsLeader: Bool,
        first: String?, after failed: FailedAttempt?, traced span: (any CallSpan)?, turn: WriteGate.Turn?,
        _ timeout: Duration?,
        take: (_ answer: [UInt8]) throws(RPCStatus) -> Void
    ) async throws(RaftClientError) {
        let isExactlyOnce = session != nil
        let timeout = timeout?.bounded ?? options.timeout
        let begun = failed?.begun ?? clock.now
        let deadline = begun + withinBudget(timeout)
        let isRepeatable = isRead || isExactlyOnce
        let open = isRepeatable ? openAttempts(of: method) : nil
        defer { open?.cancelAll() }
        if let failed, let answer = failed.lateAnswer { open?.add(answer, at: failed.endpoint) }

        // Returns nil once the answer is taken. Without the modifier, Swift 6.2 runs a local function on the global executor.
        nonisolated(nonsending) func attempt(_ place: NodeFinder.Place, now: Duration) async -> FailedAttempt? {
            let request = place.forwards ? ClientMethods.forwarding(request) : request
            let traced = span.map { TraceField.adding($0.context, to: request) } ?? request
            switch await send(
                method, traced, to: place, isRepeatable: isRepeatable, within: deadline - now, among: open)
            {
            case .overdue: return FailedAttempt(overdueAt: place.endpoint, begun: begun)
            case .failed(let status, let endpoint):
                return FailedAttempt(endpoint: endpoint, status: status, begun: begun)
            case .answered(let bytes, let endpoint):
                if endpoint == place.endpoint { note(place, served: method, isRead: isRead) }
                do throws(RPCStatus) { try take(bytes) } catch {
                    return FailedAttempt(endpoint: endpoint, status: error, begun: begun)
                }
                return nil
            }
        }

        var failed = failed
        if failed == nil, timeout > .zero,
            let place = usualPlace(for: method, isRead: isRead, needsLeader: needsLeader, first: first, now: begun)
        {
            failed = await attempt(place, now: begun)
            if failed == nil { return }
        }

        let finder = NodeFinder(
            self, method.purpose, servers(of: method, needsLeader: needsLeader), first: first, until: deadline,
            maximumReserve: isRead ? .zero : (deadline - begun) / 4)
        // With a session, an earlier attempt may have had an effect. Then any error means that the outcome is unknown.
        var mayHaveHappened = false
        do throws(RaftClientError) {
            while true {
                if failed == nil {
                    let place = try await finder.next()
                    failed = await attempt(place, now: clock.now)
                }
                guard let made = failed.take() else { return }
                let status = made.status
                if isExactlyOnce, !made.isOverdue, CallPolicy.mayHaveHappened(status) { mayHaveHappened = true }
                if let session, CallPolicy.endsSession(status) { sessions?.forget(session.session) }
                let refused = status.detail?.kind == .overloaded ? turn : nil
                if let refused { gate.noteRefusal(of: refused) }
                try await finder.failed(status, at: made.endpoint, isRead: isRead, isExactlyOnce: isExactlyOnce)
                // At the deadline, the finder reports the refusal itself.
                if let refused, clock.now < deadline { try await gate.enter(refused, wasRefused: true) }
            }
        } catch {
            if let bytes = open?.lateAnswer, (try? take(bytes)) != nil { return }
            if isExactlyOnce, open?.mayHaveHappened == true { mayHaveHappened = true }
            let text =
                error.code == .unavailable && clock.now >= deadline
                ? "no node served the call within \(timeout): \(error.message)" : error.message
            guard mayHaveHappened else { throw RaftClientError(error.code, text, reason: error.reason) }
            throw RaftClientError(
                .outcomeUnknown,
                "\(text); an earlier attempt may have been applied, or may still be: check before repeating it",
                reason: error.reason)
        }
    }

    /// Makes one attempt.
    private func send(
        _ method: Method, _ request: [UInt8], to place: NodeFinder.Place, isRepeatable: Bool, within left: Duration,
        among open: OpenAttempts?
    ) async -> OpenAttempts.Outcome {
        let endsInDoubt = isRepeatable && hasOtherNodes && request.count <= Self.maximumBytesToRepeatEarly
        if let open {
            return await open.ask(place.endpoint, within: left) { timeout in
                do throws(RPCStatus) {
                    return .success(
                        try await place.channel.call(method, request, timeout: timeout, endsInDoubt: endsInDoubt))
                } catch {
                    return .failure(error)
                }
            }
        }
        let timeout = isRepeatable ? min(left, attemptTimeout(of: method)) : left
        do throws(RPCStatus) {
            let bytes = try await place.channel.call(method, request, timeout: timeout, endsInDoubt: endsInDoubt)
            return .answered(bytes, by: place.endpoint)
        } catch {
            return .failed(error, at: place.endpoint)
        }
    }

    package static func read<Response>(
        _ answer: [UInt8], _ decode: (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) throws(RPCStatus) -> Response {
        do throws(RPCStatus) { return try decode(answer) } catch {
            // The node has answered, so the request was valid, whatever code the decoding error has.
            throw RPCStatus(.internal, "the answer cannot be read: \(error.message)")
        }
    }

    // MARK: Nodes

    private func servers(of method: Method, needsLeader: Bool) -> Route.Servers {
        if !needsLeader { return .anyNode }
        if method.purpose == .admin { return .leaderOnly }
        guard ClientMethods.canForward(method) else { return .leaderFirst }
        return options.forwardsWrites ? .anyMember : .leaderOrForwarder
    }

    /// The node that usually serves such a call, if it is connected and answers. Nearly every call finds its node here.
    package func usualPlace(
        for method: Method, isRead: Bool, needsLeader: Bool, first: String?, now: Duration
    ) -> NodeFinder.Place? {
        let canForward = ClientMethods.canForward(method)
        let usesNearest = !needsLeader || options.forwardsWrites && canForward
        let (usual, isSurveyDue) = directory.withLock { directory in
            if isRead, let near = directory.nearReads.endpoint(now: now), ClientMethods.readsAtAnyMember(method) {
                return (Optional(near), directory.isSurveyDue(now: now))
            }
            // Without a leader, the nearest node serves reads, but a write needs a decision whether it is forwarded.
            let leader = directory.leader ?? (isRead && !canForward ? directory.nearest : nil)
            return (usesNearest ? directory.nearest : leader, directory.isSurveyDue(now: now))
        }
        if isSurveyDue {
            _ = survey(method.purpose)
            for endpoint in directory.withLock({ $0.dials(now: now) }) {
                pool.prepare(endpoint, purpose: method.purpose)
            }
            reportWrites(now: now)
        }
        // A `NodeFinder` keeps an administrator's calls in one generation.
        guard method.purpose != .admin || generations == nil else { return nil }
        guard let endpoint = first ?? usual,
            let channel = pool.openChannel(to: endpoint, purpose: method.purpose),
            !channel.isInDoubt || !hasOtherNodes
        else { return nil }
        return NodeFinder.Place(endpoint: endpoint, channel: channel)
    }

    /// Tells a distant leader which member is nearest to this client. A lost report does not matter.
    private func reportWrites(now: Duration) {
        guard !isOfGroup, let report = directory.withLock({ $0.takeReport(now: now) }),
            let nearest = pool.openChannel(to: report.nearest, purpose: .client)?.node,
            let leader = pool.openChannel(to: report.leader, purpose: .client)?.direct
        else { return }
        let request = ReportWritesRequest(nearest: nearest, count: report.count).encoded()
        leader.call(ClientMethods.reportWrites, request, timeout: options.readAttemptTimeout, endsInDoubt: false) {
            [directory] result in
            guard case .success(let answer) = result, (try? ReportWritesResponse(decoding: answer))?.isWanted != true
            else { return }
            directory.withLock { $0.reports.noteUnwanted(now: now) }
        }
    }

    /// Looks at all connections.
    func survey(_ purpose: Purpose) -> Route.View {
        let links = pool.links(to: directory.withLock { $0.endpoints }, purpose: purpose)
        let (now, learned) = (clock.now, members?.learned)
        return directory.withLock { $0.survey(links, learned: learned, now: now) }
    }

    /// Remembers the leader. Neither a read nor a forwarded write proves that the node leads.
    package func note(_ place: NodeFinder.Place, served method: Method, isRead: Bool, count: Int = 1) {
        let isWrite = ClientMethods.canForward(method)
        guard !isRead, !place.forwards, !(options.forwardsWrites && isWrite) else { return }
        directory.withLock { directory in
            directory.leads(place.endpoint)
            if isWrite { directory.reports.noteWrite(count: UInt32(count)) }
        }
    }

    /// Notes what a failed attempt says about its node.
    func note(_ status: RPCStatus, from endpoint: String, _ purpose: Purpose) {
        let channel = pool.openChannel(to: endpoint, purpose: purpose)
        guard channel?.isInDoubt ?? true else { return }
        let (now, jitter) = (clock.now, status.code == .unauthenticated ? random() : 0)
        directory.withLock { directory in
            directory.lost(endpoint, now: now)
            // The connection was opened before the node refused the certificate.
            if status.code == .unauthenticated {
                directory.failedToConnect(to: endpoint, now: now, jitter: jitter)
            }
        }
    }
}
