internal import Raft
package import RaftTransport

/// Finds the nodes for the attempts of one call or watch, connects to them, and pauses when all have been asked.
///
/// Used by one task at a time.
package final class NodeFinder {
    /// A node to ask, and the open connection to it.
    package struct Place: Sendable {
        package let endpoint: String
        package let channel: any Channel
        /// Whether to tell the node to forward the call to the leader.
        var forwards = false
    }

    private let client: CallRouter
    private let purpose: Purpose
    private let servers: Route.Servers
    /// When the call ends; nil for a watch.
    private let deadline: Duration?
    /// The longest time before the deadline in which nodes are too far away to be asked again.
    private let maximumReserve: Duration
    private var hasFailed = false
    /// Whether a node has accepted the certificate, and answered.
    private var hasMetMember = false
    private var route: Route
    private var errors = CallErrors()
    /// The last attempt at each node, unless it has failed. In TLS 1.3, a node refuses a certificate only after the
    /// connection has opened.
    private var dials: [ConnectionPool.Dial] = []
    private var pause: Duration
    /// Whether this call looks for a new leader for all others.
    private var isSearching = false

    /// While other nodes answer, a call waits only this long for a new connection.
    private static let briefTimeout = Duration.milliseconds(100)
    /// The time that a node is given to refuse a call, besides the way.
    private static let answerTime = Duration.milliseconds(20)
    /// The longest pause of the call that looks for a new leader.
    private static let searchPause = Duration.milliseconds(50)

    package init(
        _ client: CallRouter, _ purpose: Purpose, _ servers: Route.Servers, first: String? = nil,
        until deadline: Duration? = nil, maximumReserve: Duration = .zero
    ) {
        self.client = client
        self.purpose = purpose
        self.deadline = deadline
        self.maximumReserve = maximumReserve
        self.servers = servers
        route = Route(servers, first: first)
        pause = client.options.minimumPause
    }

    deinit { if isSearching { client.leaderSearch.end() } }

    /// The time that is left; longer than any timeout for a watch.
    private var left: Duration { deadline.map { $0 - client.clock.now } ?? .seconds(3600) }

    /// Finds the next node.
    ///
    /// - Throws: ``RaftClientError/Code/unavailable`` at the deadline, ``RaftClientError/Code/notAuthorized`` if no
    ///   node accepts the certificate, and ``RaftClientError/Code/cancelled``.
    package func next() async throws(RaftClientError) -> Place {
        // One initializer of `KeyValueClient` cannot throw, so its calls report an empty list.
        do throws(RaftError) { try CallRouter.check(endpoints: client.endpoints) } catch {
            throw RaftClientError(.refused, error.message)
        }
        while true {
            try noteLateRefusals()
            guard left > .zero else {
                // A firewall may hide the learned members from a client whose certificate is refused.
                let isRefused = !hasMetMember && route.isRefusedEverywhere(client.endpoints)
                throw RaftClientError(isRefused ? .notAuthorized : .unavailable, errors.text, reason: errors.reason)
            }
            let view = client.survey(purpose)
            switch route.next(view) {
            case .ask(let endpoint, let forwards):
                guard let channel = client.pool.openChannel(to: endpoint, purpose: purpose), canAnswerInTime(endpoint)
                else { continue }
                if purpose == .admin, try await !isOfChosenGeneration(endpoint) { continue }
                if forwards, view.leader == nil { client.directory.withLock { $0.forwardedBlindly() } }
                return Place(endpoint: endpoint, channel: channel.avoiding(view.unreachedLeader), forwards: forwards)
            case .connect(let endpoints, let isBrief): try await connect(to: endpoints, isBrief: isBrief)
            case .pause:
                for node in view.nodes where node.state == .silent {
                    errors.note(RPCStatus(.unavailable, "the node does not answer", wasSent: false), at: node.endpoint)
                }
                let now = client.clock.now
                for endpoint in client.directory.withLock({ $0.dialsForUnservedCall(now: now) }) {
                    client.pool.prepare(endpoint, purpose: purpose)
                }
                // A watch would look for the leader for too long.
                try await rest(isSearch: servers != .anyNode && deadline != nil && errors.areFromNode)
            }
        }
    }

    /// Other clients have no connections to other generations.
    private func isOfChosenGeneration(_ endpoint: String) async throws(RaftClientError) -> Bool {
        if let refusal = client.generationRefusal(at: endpoint) {
            errors.note(RPCStatus(.unavailable, refusal, wasSent: false), at: endpoint)
            return false
        }
        try await client.checkRivals(of: endpoint, within: min(left / 4, .seconds(1)))
        return true
    }

    /// A write whose refusal arrives after the deadline would end with an unknown outcome, although nothing has happened.
    private func canAnswerInTime(_ endpoint: String) -> Bool {
        guard hasFailed else { return true }
        let roundTrip = client.directory.withLock { $0.roundTrip(to: endpoint) } ?? .zero
        return left > min(roundTrip * 2 + Self.answerTime, maximumReserve)
    }

    private func connect(to endpoints: [String], isBrief: Bool) async throws(RaftClientError) {
        let limit = isBrief ? min(left, Self.briefTimeout) : left
        let begun: [ConnectionPool.Dial]
        do throws(RPCStatus) {
            begun = try await client.pool.connect(toAnyOf: endpoints, purpose: purpose, within: limit)
        } catch {
            throw RaftClientError(.cancelled, error.message)
        }
        for dial in begun {
            route.tried(toConnectTo: dial.endpoint)
            dials.removeAll { $0.endpoint == dial.endpoint }
            if let error = dial.failure {
                try note(error, dialling: dial.endpoint)
                continue
            }
            dials.append(dial)
            guard dial.isPending else { continue }
            let text = "no connection within \(limit.milliseconds) ms"
            errors.note(RPCStatus(.deadlineExceeded, text, wasSent: false), at: dial.endpoint)
        }
    }

    private func noteLateRefusals() throws(RaftClientError) {
        for dial in dials {
            guard let error = dial.failure, error.code == .unauthenticated else { continue }
            dials.removeAll { $0.endpoint == dial.endpoint }
            try note(error, dialling: dial.endpoint)
        }
    }

    private func note(_ error: RPCStatus, dialling endpoint: String) throws(RaftClientError) {
        errors.note(error, at: endpoint)
        if error.code == .unauthenticated { try refused(endpoint) }
    }

    private func refused(_ endpoint: String) throws(RaftClientError) {
        route.refused(endpoint)
        // After a move, the endpoints may be revoked, or be nodes of another cluster.
        if route.isRefusedEverywhere(client.endpoints + (client.members?.learned.addresses ?? [])) {
            throw RaftClientError(.notAuthorized, errors.text, reason: errors.reason)
        }
    }

    /// Decides how to continue after a failed attempt. Pauses if necessary.
    ///
    /// - Throws: if the call must not be repeated, and the errors of ``next()``.
    package func failed(
        _ status: RPCStatus, at endpoint: String, isRead: Bool, isExactlyOnce: Bool = false
    ) async throws(RaftClientError) {
        let isFirstFailure = !hasFailed
        hasFailed = true
        if status.detail != nil { hasMetMember = true }
        route.asked(endpoint)
        errors.note(status, at: endpoint)
        client.note(status, from: endpoint, purpose)
        // Members that have data never refuse such a read for this reason. It is a witness, or was removed.
        if route.servers == .anyNode, status.detail?.kind == .notLeader {
            client.directory.withLock { $0.hasNoData(endpoint) }
        }
        let decision = CallPolicy.judge(status, isRead: isRead, isExactlyOnce: isExactlyOnce, endpoint: endpoint)
        let now = client.clock.now
        let isNearRead =
            isRead && servers != .anyNode && client.directory.withLock { $0.nearReads.endpoint(now: now) } == endpoint
        if isNearRead, !decision.isFinal, status.code != .cancelled {
            client.directory.withLock { $0.nearReads.failed(at: endpoint, now: now) }
        }
        switch decision {
        case .give(up: let error):
            // A node that was asked in the leader's place may run a release without this query.
            guard isNearRead, isFirstFailure, error.code == .refused else { throw error }
        case .follow(let address):
            let isWorthwhile = client.directory.withLock { directory in
                directory.leads(address)
                return directory.dials(now: now).contains(address)
            }
            // For the next calls. This one may be forwarded meanwhile.
            if isWorthwhile { client.pool.prepare(address, purpose: purpose) }
            route.prefersLeader()
        case .elsewhere: if status.code == .unauthenticated { try refused(endpoint) }
        case .later: try await rest(isSearch: false)
        }
    }

    /// A watch has begun to receive from this node. If it ends, all others are tried first.
    package func succeeded(at endpoint: String) {
        pause = client.options.minimumPause
        (route, dials) = (Route(servers), [])
        route.asked(endpoint)
    }

    private func rest(isSearch: Bool) async throws(RaftClientError) {
        defer {
            route.beginRound()
            errors.beginRound()
        }
        var length = pause
        pause = min(pause * 2, client.options.maximumPause)
        if isSearch, !isSearching { isSearching = client.leaderSearch.begin() }
        if isSearch, isSearching { length = min(length, Self.searchPause) }
        // With time left for another attempt.
        if isSearch { length = max(length, min(client.leaderSearch.leastPause, left / 2)) }
        length = min(length * (0.5 + client.random() / 2), max(left, .zero))
        do {
            if isSearch, !isSearching {
                await client.leaderSearch.wait(within: length, on: client.clock)
                try Task.checkCancellation()
            } else {
                try await client.clock.pause(length)
            }
        } catch {
            throw RaftClientError(.cancelled, "cancelled: \(errors.text)", reason: errors.reason)
        }
    }
}
