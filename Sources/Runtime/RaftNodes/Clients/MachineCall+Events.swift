internal import RaftProtocol
internal import RaftTransport

extension MachineCall {
    /// Answers the query by which a client asks for events, so that it is routed and relayed like any other.
    ///
    /// The query is the text of the position, or empty. With any known answer, it waits for an event.
    func serveEvents(_ ask: AskRequest) throws(RPCStatus) {
        let position = EventPosition(String(decoding: ask.query, as: UTF8.self))
        guard position != nil || ask.query.isEmpty else { throw RPCStatus(refusing: "that is no position of an event") }
        let filter: EventRequest.Filter?
        do { filter = try service.rules.eventFilter(for: client, in: group) } catch { throw status(for: error) }
        guard let feed = node.eventFeed else { throw RPCStatus(refusing: "\(Machine.self) has no events") }
        let longest = ask.known.isEmpty ? ServerCall.longestWait : ClientMethods.longestPoll
        let request = EventRequest(
            after: position, filter: filter, waits: !ask.known.isEmpty, isLinearizable: ask.consistency != .local,
            timeout: min(call.timeout ?? longest, longest))
        feed.read(request, on: loop) { [call] result in
            switch result.map(\.encoded) {
            case .success(let page) where page.count > Responder.maximumResultBytes:
                // Such a page has a single event.
                let end = (try? result.get().position.description) ?? ""
                call.fail(RPCStatus(refusing: "the event before position \(end) is too large; follow from there"))
            case .success(let page): call.respond(AskResponse(answer: page, index: 0).encoded())
            // No other member could read that event.
            case .failure(let error) where error.code == .corrupt: call.fail(RPCStatus(refusing: error.message))
            case .failure(let error): call.fail(RPCStatus(error))
            }
        }
    }
}
