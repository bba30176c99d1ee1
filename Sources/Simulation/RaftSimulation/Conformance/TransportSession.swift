internal import Raft

/// Two nodes whose transports are being checked.
final class TransportSession {
    let place: TransportConformance.Place
    /// Node 1, which opens most links.
    let caller: RecordingNode
    /// Node 2.
    let callee: RecordingNode
    private let timeout: Duration
    private var links: [RecordingLink] = []

    /// Waits are counted in pauses instead of read from a clock, so that a stalled machine does not fail a check.
    private static let pause = Duration.milliseconds(5)

    /// Starts both transports.
    init(_ place: TransportConformance.Place, timeout: Duration) async throws {
        self.place = place
        self.timeout = timeout
        caller = try await RecordingNode.start(1, in: place)
        do {
            callee = try await RecordingNode.start(2, in: place)
        } catch {
            caller.stop()
            throw error
        }
    }

    func end() {
        for link in links { link.close() }
        caller.stop()
        callee.stop()
    }

    // MARK: Waiting

    /// Waits until `isDone` holds.
    ///
    /// - Parameter failure: What is wrong if it never does.
    func wait(or failure: String, until isDone: () throws -> Bool) async throws {
        var waited = Duration.zero
        while true {
            try checkCallbacks()
            if try isDone() { return }
            guard waited < timeout else { throw TransportMismatch("\(failure) within \(timeout)") }
            try await Task.sleep(for: Self.pause)
            waited += Self.pause
        }
    }

    /// Leaves time for something that must not happen.
    func settle() async throws {
        for _ in 0..<50 { try await Task.sleep(for: Self.pause) }
        try checkCallbacks()
    }

    func checkCallbacks() throws {
        if let mistake = caller.mistake ?? callee.mistake { throw TransportMismatch(mistake) }
    }

    func require(_ isRight: Bool, or failure: @autoclosure () -> String) throws {
        guard isRight else { throw TransportMismatch(failure()) }
    }

    // MARK: Links

    /// Begins a link to the address of the other node.
    ///
    /// - Parameter peer: The node that is expected there; nil for the one that is there.
    func connect(from node: RecordingNode? = nil, to peer: NodeID? = nil, forSnapshot: Bool = false) -> RecordingLink {
        let node = node ?? caller
        let other = node === caller ? callee : caller
        let link = RecordingLink(from: node, to: peer ?? other.hello.node, at: other.address, forSnapshot: forSnapshot)
        links.append(link)
        return link
    }

    /// Returns an open link.
    func open(from node: RecordingNode? = nil, forSnapshot: Bool = false) async throws -> RecordingLink {
        let link = connect(from: node, forSnapshot: forSnapshot)
        try await wait(on: link, or: "a link did not open") { link.events.incarnation != nil }
        return link
    }

    /// Like ``wait(or:until:)``, for something that needs the link.
    func wait(on link: RecordingLink, or failure: String, until isDone: () throws -> Bool) async throws {
        try await wait(or: failure) {
            if let reason = link.events.failure { throw TransportMismatch("\(failure): the link closed: \(reason)") }
            return try isDone()
        }
    }

    /// Waits until a link that must not open has closed, and returns the reason.
    @discardableResult
    func refusal(of link: RecordingLink, _ circumstance: String) async throws -> LinkFailure? {
        try await wait(or: "a link did not close, although \(circumstance),") {
            try require(link.events.incarnation == nil, or: "a link opened, although \(circumstance)")
            return link.events.failure != nil
        }
        return link.events.failure
    }

    /// Checks that a new link works. Like a node, it tries again: the first ones may meet a connection that is ending.
    func reconnect(after event: String) async throws {
        let failure = "after \(event), no new link delivered a request"
        let request = SampleMessages.vote(round: .max)
        for _ in 0..<5 {
            let link = connect()
            try await wait(or: failure) { link.events.incarnation != nil || link.events.failure != nil }
            link.send(request)
            try await wait(or: failure) { callee.hasReceived(request) || link.events.failure != nil }
            if callee.hasReceived(request) { return }
            try await settle()
        }
        throw TransportMismatch(failure)
    }

    // MARK: Messages

    /// Sends requests to the callee at once, and checks that they arrive unchanged.
    ///
    /// - Returns: The path for the reply to each.
    @discardableResult
    func deliver(_ requests: [PeerRequest], on link: RecordingLink) async throws -> [any ReplyPath] {
        let sent = requests.map(HeldRequest.init)
        let earlier = callee.arrivals.map(\.request)
        for request in requests { link.send(request) }
        var paths: [any ReplyPath] = []
        try await wait(on: link, or: "not every \(sent[0].kind) request arrived") {
            let arrivals = callee.arrivals.dropFirst(earlier.count)
            // A request may arrive twice, so an earlier one is no mistake.
            if let changed = arrivals.first(where: { !sent.contains($0.request) && !earlier.contains($0.request) }) {
                throw TransportMismatch("one \(changed.request.kind) request arrived changed; \(Self.advice)")
            }
            paths = sent.compactMap { request in arrivals.first { $0.request == request }?.path }
            return paths.count == sent.count
        }
        return paths
    }

    /// Sends a reply from the callee, and checks that it arrives unchanged.
    func answer(_ reply: PeerReply, by path: any ReplyPath, on link: RecordingLink, as what: String = "a reply")
        async throws
    {
        let earlier = link.events.replies
        callee.call { path.send(reply) }
        try await wait(on: link, or: "\(what) did not arrive on the link of its request") {
            let new = link.events.replies.dropFirst(earlier.count).filter { !earlier.contains($0) }
            try require(new.allSatisfy { $0 == reply }, or: "\(what) arrived changed; \(Self.advice)")
            return !new.isEmpty
        }
    }

    static let advice = "send its `protobuf`, which has the fields that are not public"
}
