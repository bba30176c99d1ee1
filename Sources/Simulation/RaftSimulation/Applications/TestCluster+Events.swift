internal import Raft
public import RaftApplication

extension TestCluster where Machine: ReplicatedApplication {
    /// Returns all events after a position as one page, from a member that the seed chooses. `caller` is as for `write`.
    ///
    /// - Throws: `RaftError.Code.notAuthorized` if the rules allow no events, or the errors of `RaftNode.events(after:)`.
    public func events(
        after position: EventPosition = .start, as caller: String? = nil, timeout: Duration = .seconds(30)
    ) throws -> EventPage<Machine.EmittedEvent> {
        var request = EventRequest(after: position, waits: false, isLinearizable: true, timeout: timeout)
        request.waitsForLeader = true
        if let clients, let caller {
            request.filter = try applying(clients, to: caller) { try clients.eventFilter(for: $0, in: "") }
        }
        let nodes = connectedMembers.compactMap { guest.members[$0]?.programNode }
        guard let node = nodes.randomElement(using: &random) else {
            throw RaftError(.stopped, "no connected member runs this release; restart nodes, or call heal()")
        }
        let feed = try node.eventFeed()
        var all: EventPage<Machine.EmittedEvent>?
        while true {
            let encoded: EncodedEventPage = try result(within: timeout) {
                feed.read(request, on: node.loop, completion: $0)
            }.get()
            let page = try encoded.decoded(as: Machine.EmittedEvent.self)
            if page.position == request.position { return all ?? page }
            all?.append(page)
            all = all ?? page
            request.position = page.position
            // Timers may emit without end, and only the first read lets time pass.
            request.isLinearizable = false
        }
    }
}

extension EventPage {
    fileprivate mutating func append(_ next: EventPage) {
        events += next.events
        positions += next.positions
        position = next.position
    }
}
