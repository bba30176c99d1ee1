internal import Logging
internal import Raft

extension HostConnections {
    /// More than a replica's members can have a use for.
    private static let maximumLinksPerReplica = 2048

    func received(_ message: HostMessage, on connection: HostConnection) {
        switch (message, connection.isDialled) {
        case (.request(let id, let request), false):
            guard request.sender == connection.host else {
                return refuse(connection, "it sent a request in the name of node \(request.sender)")
            }
            if let link = connection.links[id] { receive(request, on: link) }
        case (.reply(let id, let reply), true):
            guard let link = connection.links[id], link.isOpen else { return }
            if case .snapshot(let answer) = reply { link.note(answer) }
            link.observer?.linkReceived(reply)
        case (.open(let id, let hello), false):
            guard hello.node == connection.host, connection.links[id] == nil else {
                return refuse(connection, "it opened link \(id) twice, or in the name of another node")
            }
            accept(id, hello, on: connection)
        case (.opened(let id, let hello), true):
            guard hello.node == connection.host else {
                return refuse(connection, "it answered in the name of node \(hello.node)")
            }
            guard let link = connection.links[id], !link.isOpen, let receiver = link.transport.receiver else { return }
            switch receiver.admit(hello) {
            case .accepted:
                owner?.met(hello, on: link.transport)
                link.opened(to: hello)
            case .refused(let reason), .removed(let reason):
                link.end(LinkEnd("node \(hello.node) is refused on host \(me): \(reason)"), tellsOtherEnd: true)
            }
        case (.close(let id, let end), _):
            guard let link = connection.links[id] else { return }
            link.end(end, tellsOtherEnd: false)
            if end.kind == .groupDeleted { owner?.heardDeleted(link.transport) }
            if end.kind == .superseded, connection.isDialled { owner?.heardSuperseded(link.transport) }
        case (.beat(let theirs), _):
            guard theirs.generation.id == beat.generation.id else { return meet(theirs.generation, on: connection) }
            guard owner?.heard(theirs, from: connection.host) != false else {
                var verdict = beat
                verdict.outdatedRun = theirs.disk?.run ?? 0
                connection.send(.beat(verdict))
                connection.isIgnored = true
                // Closing at once would drop the verdict.
                return loop.after(
                    timing.electionTimeout.lowerBound,
                    Block { connection.close("host \(connection.host) runs on an old copy of its directory") })
            }
            let peer = learn(connection.host, at: theirs.address)
            peer.beat = theirs
            guard !connection.isDialled else { return }
            connection.send(.beat(beat))
            dial(peer)
        case (.ask(let id, let group, let request), false):
            owner?.serve(request, group) { connection.send(.answer(id: id, $0)) }
        case (.answer(let id, let result), true):
            if questions[id]?.host == connection.host { questions.removeValue(forKey: id)?.answer(result) }
        default: refuse(connection, "it sent a message that belongs to the other direction")
        }
    }

    /// A beat is the first message in each direction, so nothing else of another generation is ever heard.
    private func meet(_ generation: HostGeneration, on connection: HostConnection) {
        guard owner?.heard(of: generation, from: connection.host) != true else {
            for connection in sortedPeers.compactMap(\.connection) + accepted {
                connection.close("host \(me) has joined restored hosts")
            }
            return
        }
        let reason = beat.generation.refusal(of: generation.id, on: connection.host)
        if !connection.isDialled { connection.send(.beat(beat)) }
        (connection.isForeign, connection.isIgnored, connection.isSilent) = (true, true, true)
        if connection.isDialled { peers[connection.host]?.failure = reason }
        // Later, because an empty host joins this generation and closes the connection.
        let pause = timing.electionTimeout.upperBound
        loop.after(pause, Block { [logger] in if !connection.isEnded { logger.warning("\(reason)") } })
        // Closing at once would drop the beat, and the other host would call again and again.
        loop.after(pause * 10, Block { connection.close(reason) })
    }

    private func refuse(_ connection: HostConnection, _ reason: String) {
        logger.error(
            "ending the connection with host \(connection.host): \(reason); check its release and its certificate")
        connection.close(reason)
    }

    /// A link never begins a replica: that could bring back one that has left, or a group that is deleted.
    private func accept(_ id: UInt64, _ hello: Hello, on connection: HostConnection) {
        switch owner?.transport(for: hello) {
        case nil: break
        case .failure(let end): connection.send(.close(link: id, end))
        case .success(let transport):
            guard transport.linkCount < Self.maximumLinksPerReplica else {
                return connection.send(.close(link: id, LinkEnd("the replica on host \(me) has too many links")))
            }
            let link = Link(id, with: connection.host, transport, hello: hello)
            link.connection = connection
            connection.links[id] = link
            transport.add(link)
            admit(link)
        }
    }

    /// Answers the hello of a link, unless its replica has yet to start.
    func admit(_ link: Link) {
        guard let receiver = link.transport.receiver, let hello = link.hello, !link.isEnded else { return }
        switch receiver.admit(hello) {
        case .accepted:
            owner?.met(hello, on: link.transport)
            link.isOpen = true
            link.emit(.opened(link: link.id, receiver.hello))
        case .refused where owner?.isSuperseded(hello) == true:
            link.end(LinkEnd("the group was recovered without host \(hello.node)", .superseded), tellsOtherEnd: true)
        case .refused(let reason): link.end(LinkEnd("host \(me) refused this node: \(reason)"), tellsOtherEnd: true)
        case .removed(let reason): link.end(LinkEnd(reason, .removed), tellsOtherEnd: true)
        }
    }

    private func receive(_ request: PeerRequest, on link: Link) {
        guard link.isOpen, let receiver = link.transport.receiver, let hello = link.hello else { return }
        guard receiver.admit(hello) == .accepted else {
            return link.end(LinkEnd("the members have changed since the link was opened"), tellsOtherEnd: true)
        }
        link.rests = request.rests
        if case .snapshot = request { hasReceivedSnapshot = true }
        receiver.receive(request, reply: link)
    }
}
