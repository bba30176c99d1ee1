internal import Raft
internal import RaftTransport

/// The connections of one client: one for each endpoint and purpose, kept while it is open.
final class ConnectionPool: Sendable {
    private struct Key: Hashable {
        let endpoint: String
        let purpose: Purpose
    }
    fileprivate typealias Attempt = SharedAttempt<Result<any Channel, RPCStatus>>

    /// An attempt to connect, which may still be under way.
    struct Dial {
        let endpoint: String
        /// Nil if the connection was open already.
        fileprivate let attempt: Attempt?

        var isPending: Bool { attempt != nil && attempt?.result == nil }

        /// Why the attempt has failed, or why its connection has closed since.
        var failure: RPCStatus? {
            switch attempt?.result {
            case .success(let channel): channel.failure
            case .failure(let status): status
            case nil: nil
            }
        }
    }

    private enum Slot {
        case connecting(Attempt)
        case open(any Channel)
    }
    private struct State {
        var slots: [Key: Slot] = [:]
        /// The connection found by the last call, which the next call usually needs too.
        var last: (key: Key, channel: any Channel)?
        var isClosed = false
    }

    private let connector: any Connector
    private let generations: ClientGenerations?
    private let clock: any ClientClock
    /// The timeout for connecting.
    private let timeout: Duration
    private let executor: (any TaskExecutor)?
    /// Called after each attempt to connect, with the time that it took; nil if it failed.
    private let onAttempt: @Sendable (_ endpoint: String, _ time: Duration?) -> Void
    private let state = Locked(State())

    /// The time between the beginnings of two attempts to connect to different nodes.
    private static let stagger = Duration.milliseconds(10)

    /// - Parameters:
    ///   - generations: with it, the first attempt dials all endpoints, and no connection is used before they have had a
    ///     moment to answer. Otherwise a client might never meet the successor of the first node that it reaches.
    ///   - executor: runs the tasks that connect; nil for the default executor.
    ///   - onAttempt: called after each attempt to connect, with the time that it took; nil if it failed.
    init(
        _ connector: any Connector, generations: ClientGenerations? = nil, clock: any ClientClock, timeout: Duration,
        on executor: (any TaskExecutor)? = nil,
        onAttempt: @escaping @Sendable (_ endpoint: String, _ time: Duration?) -> Void
    ) {
        self.executor = executor
        self.onAttempt = onAttempt
        self.connector = connector
        self.generations = generations
        self.clock = clock
        self.timeout = timeout
    }

    /// Returns the connection if it is open. This is the fast path, taken by nearly every call.
    func openChannel(to endpoint: String, purpose: Purpose) -> (any Channel)? {
        let key = Key(endpoint: endpoint, purpose: purpose)
        return state.withLock { state in
            if let last = state.last, last.key == key, last.channel.isOpen { return last.channel }
            guard case .open(let channel)? = state.slots[key], channel.isOpen else { return nil }
            state.last = (key, channel)
            return channel
        }
    }

    /// Returns an open connection, and connects if there is none.
    ///
    /// Concurrent callers share one attempt, and each waits for it until its own limit.
    ///
    /// - Throws: an ``RPCStatus`` whose `wasSent` is false.
    func channel(to endpoint: String, purpose: Purpose, within limit: Duration) async throws(RPCStatus) -> any Channel {
        let key = Key(endpoint: endpoint, purpose: purpose)
        let attempt: Attempt
        switch find(key) {
        case .open(let channel): return channel
        case .connecting(let shared): attempt = shared
        case nil: throw RPCStatus(.cancelled, "the client is closed", wasSent: false)
        }
        guard let result = await attempt.value(within: limit, on: clock) else {
            if Task.isCancelled { throw RPCStatus(.cancelled, "the caller cancelled", wasSent: false) }
            throw RPCStatus(
                .deadlineExceeded, "\(endpoint): no connection within \(limit.milliseconds) ms", wasSent: false)
        }
        return try result.get()
    }

    /// Connects to several nodes, until the connection to one of them is open. They are dialled in this order, slightly
    /// staggered (like the addresses of a host in RFC 8305). Attempts that have begun continue in the background.
    ///
    /// - Returns: the attempts that have begun.
    /// - Throws: an ``RPCStatus`` of code `cancelled` if the caller's task is cancelled or the client is closed.
    func connect(
        toAnyOf endpoints: [String], purpose: Purpose, within limit: Duration
    ) async throws(RPCStatus) -> [Dial] {
        let end = clock.now + limit
        var left = endpoints[...]
        var dials: [Dial] = []
        while true {
            let results = dials.map { $0.attempt?.result }
            let isOpen = results.contains { if case .success? = $0 { true } else { false } }
            let isOver = left.isEmpty && results.allSatisfy { $0 != nil }
            let rest = end - clock.now
            if isOpen || isOver || rest <= .zero { return dials }
            if let endpoint = left.popFirst() {
                switch find(Key(endpoint: endpoint, purpose: purpose)) {
                case .open: return [Dial(endpoint: endpoint, attempt: nil)]
                case .connecting(let attempt): dials.append(Dial(endpoint: endpoint, attempt: attempt))
                case nil: throw RPCStatus(.cancelled, "the client is closed", wasSent: false)
                }
            }
            // An attempt that has ended since `results` were read must end the wait too.
            let pending = dials.indices.filter { $0 >= results.count || results[$0] == nil }.map { dials[$0] }
            guard !pending.isEmpty else { continue }
            let change = SharedAttempt<Bool>(on: executor)
            for dial in pending { dial.attempt?.whenEnded { change.end(true) } }
            _ = await change.value(within: left.isEmpty ? rest : min(rest, Self.stagger), on: clock)
            if Task.isCancelled { throw RPCStatus(.cancelled, "the caller cancelled", wasSent: false) }
        }
    }

    /// Connects in the background, unless there is a connection.
    func prepare(_ endpoint: String, purpose: Purpose) { _ = find(Key(endpoint: endpoint, purpose: purpose)) }

    /// The states of the connections to these nodes.
    func links(
        to endpoints: [String], purpose: Purpose
    ) -> [(endpoint: String, link: EndpointDirectory.Link)] {
        let channels = state.withLock { state in
            endpoints.map { endpoint -> (any Channel)? in
                guard case .open(let channel)? = state.slots[Key(endpoint: endpoint, purpose: purpose)] else {
                    return nil
                }
                return channel
            }
        }
        return zip(endpoints, channels).map { endpoint, channel in
            guard let channel, channel.isOpen else { return (endpoint, .closed) }
            return (endpoint, channel.isInDoubt ? .silent : .open(roundTrip: channel.roundTrip))
        }
    }

    private func find(_ key: Key) -> Slot? {
        state.withLock { state in
            guard !state.isClosed else { return nil }
            switch state.slots[key] {
            case .open(let channel) where channel.isOpen: return .open(channel)
            case .connecting(let attempt): return .connecting(attempt)
            default: break
            }
            // Remove closed connections, so that old addresses from leader hints do not accumulate.
            state.slots = state.slots.filter { _, slot in
                if case .open(let channel) = slot { channel.isOpen } else { true }
            }
            let attempt = Attempt(on: executor)
            attempt.begin { [self] in
                if let generations, generations.beginFirstContact(for: key.purpose) {
                    for endpoint in generations.endpoints { prepare(endpoint, purpose: key.purpose) }
                }
                let begun = clock.now
                let result: Result<any Channel, RPCStatus>
                do throws(RPCStatus) {
                    result = .success(
                        try await connector.connect(to: key.endpoint, purpose: key.purpose, timeout: timeout))
                } catch {
                    result = .failure(error)
                }
                let isOpen = if case .success = result { true } else { false }
                onAttempt(key.endpoint, isOpen ? clock.now - begun : nil)
                if isOpen { await generations?.awaitFirstContact(for: key.purpose, on: clock) }
                return await finish(key, result)
            }
            state.slots[key] = .connecting(attempt)
            return .connecting(attempt)
        }
    }

    private func finish(
        _ key: Key, _ result: Result<any Channel, RPCStatus>
    ) async -> Result<any Channel, RPCStatus> {
        let isClosed = state.withLock { state in
            switch result {
            case .success(let channel) where !state.isClosed: state.slots[key] = .open(channel)
            default: state.slots[key] = nil
            }
            return state.isClosed
        }
        guard isClosed, case .success(let channel) = result else { return result }
        await channel.close()
        return .failure(RPCStatus(.cancelled, "the client is closed", wasSent: false))
    }

    /// Closes all connections, and gives up those still being opened.
    func close() async {
        let slots = state.withLock { state in
            state.isClosed = true
            defer { (state.slots, state.last) = ([:], nil) }
            // In a fixed order, so that a simulation can be repeated.
            return state.slots.sorted {
                ($0.key.endpoint, $0.key.purpose.rawValue) < ($1.key.endpoint, $1.key.purpose.rawValue)
            }
            .map(\.value)
        }
        for case .connecting(let attempt) in slots { attempt.cancel() }
        for slot in slots {
            switch slot {
            case .open(let channel): await channel.close()
            case .connecting(let attempt): _ = await attempt.value()
            }
        }
    }
}
