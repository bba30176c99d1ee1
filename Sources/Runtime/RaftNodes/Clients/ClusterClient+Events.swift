internal import RaftProtocol
internal import RaftRouting

extension ClusterClient where Machine: ReplicatedApplication {
    /// Follows the events that the rules let this client see: in order, without a gap or a repetition.
    ///
    /// The first page comes without waiting for an event. If the rules hide all new events, an empty page brings the new
    /// position within a few seconds. The stream continues at other nodes, outlasts any time without a cluster, and ends when
    /// its task is cancelled. It throws `RaftClientError.Code.compacted` if the next events are no longer kept,
    /// `RaftClientError.Code.historyReplaced` if the position is of another history, or a refusal.
    ///
    /// - Parameter position: the saved position of a page or an event. Nil begins after the latest event.
    public func events(after position: EventPosition?) -> AsyncThrowingStream<
        EventPage<Machine.EmittedEvent>, any Error
    > {
        let wasEmpty = Locked(true)
        return .following(after: position) { [self] position, isFirst in
            let request = AskRequest(eventsAfter: position, waits: !isFirst, isLinearizable: wasEmpty.withLock { $0 })
            guard let answer = try await answer(toPoll: request) else { return nil }
            do throws(RaftError) {
                let page = try EncodedEventPage(decoding: answer).decoded(as: Machine.EmittedEvent.self)
                wasEmpty.withLock { $0 = page.events.isEmpty }
                return page
            } catch {
                throw RaftClientError(.refused, error.message)
            }
        }
    }

    /// Nil if the task is cancelled.
    private func answer(toPoll request: AskRequest) async throws(RaftClientError) -> [UInt8]? {
        let timeout = client.options.timeout + ClientMethods.longestPoll
        while !Task.isCancelled {
            do { return try await waits.ask(request, in: groupName, timeout: timeout).answer } catch {
                if error.code == .cancelled { break }
                guard error.code == .unavailable, !client.isClosed else { throw error.noted() }
            }
        }
        return nil
    }
}

extension AskRequest {
    /// The query that ``MachineCall/serveEvents(_:)`` answers.
    init(eventsAfter position: EventPosition?, waits: Bool, isLinearizable: Bool) {
        self.init(
            name: EventRequest.queryName, query: Array((position?.description ?? "").utf8),
            consistency: isLinearizable ? .linearizable : .local, known: waits ? [1] : [])
    }
}
