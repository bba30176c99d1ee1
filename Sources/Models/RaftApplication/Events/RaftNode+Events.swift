public import Raft

extension RaftNode where Machine: ReplicatedApplication {
    /// Follows the events of the application, on any member: in order, without a gap or a repetition.
    ///
    /// The first page comes without waiting for an event. The stream ends when its task is cancelled or its service group
    /// shuts down. It throws
    /// `RaftError.Code.compacted` if the next events are no longer kept, `RaftError.Code.historyReplaced` if the position is of
    /// another history, `RaftError.Code.stopped` when the node stops, and `RaftError.Code.notLeader` when it is removed.
    ///
    /// - Parameter position: the saved position of a page or an event. Nil begins after the latest event.
    public func events(after position: EventPosition?) -> AsyncThrowingStream<
        EventPage<Machine.EmittedEvent>, any Error
    > {
        .following(after: position) { [self] position, isFirst in
            var request = EventRequest(after: position, waits: !isFirst, isLinearizable: isFirst, timeout: nil)
            request.waitsForLeader = true
            do throws(RaftError) {
                let shutdown = serviceShutdown.withLock { $0 }
                let page = try await shutdown.limiting(isGraceful: false) { onShutdown throws(RaftError) in
                    try await eventFeed().read(request, on: loop, onShutdown: onShutdown)
                }
                return try page.decoded(as: Machine.EmittedEvent.self)
            } catch {
                guard error.code == .cancelled else { throw error }
                return nil
            }
        }
    }

    package func eventFeed() throws(RaftError) -> EventFeed {
        guard let feed = applicationEngine.eventFeed else { throw Machine.lackOfEvents }
        return feed
    }
}

extension ReplicatedApplication {
    static var emitsEvents: Bool { EmittedEvent.self != Never.self }

    static var lackOfEvents: RaftError {
        RaftError(.invalidConfiguration, "\(Self.self) has no events; declare its type `EmittedEvent`")
    }
}
