internal import Logging
internal import Raft

extension Switchboard {
    /// More than a replica's members can have a use for.
    private static let maximumLinksPerReplica = 2048

    func received(_ message: HostMessage, on line: Line) {
        switch (message, line.isDialled) {
        case (.request(let id, let request), false):
            guard request.sender == line.host else {
                return refuse(line, "it sent a request in the name of node \(request.sender)")
            }
            if let link = line.links[id] { receive(request, on: link) }
        case (.reply(let id, let reply), true):
            guard let link = line.links[id], link.isOpen else { return }
            if case .snapshot(let answer) = reply { link.note(answer) }
            link.observer?.linkReceived(reply)
        case (.open(let id, let hello), false):
            guard hello.node == line.host, line.links[id] == nil else {
                return refuse(line, "it opened link \(id) twice, or in the name of another node")
            }
            accept(id, hello, on: line)
        case (.opened(let id, let hello), true):
            guard hello.node == line.host else { return refuse(line, "it answered in the name of node \(hello.node)") }
            guard let link = line.links[id], !link.isOpen, let receiver = link.port.receiver else { return }
            switch receiver.admit(hello) {
            case .accepted:
                owner?.met(hello, on: link.port)
                link.opened(to: hello)
            case .refused(let reason), .removed(let reason):
                link.end(LinkEnd("node \(hello.node) is refused on host \(me): \(reason)"), tellsOtherEnd: true)
            }
        case (.close(let id, let end), _):
            guard let link = line.links[id] else { return }
            link.end(end, tellsOtherEnd: false)
            if end.kind == .groupDeleted { owner?.heardDeleted(link.port) }
            if end.kind == .superseded, line.isDialled { owner?.heardSuperseded(link.port) }
        case (.beat(let theirs), _):
            guard theirs.generation.id == beat.generation.id else { return meet(theirs.generation, on: line) }
            guard owner?.heard(theirs, from: line.host) != false else {
                var verdict = beat
                verdict.outdatedRun = theirs.disk?.run ?? 0
                line.send(.beat(verdict))
                line.isIgnored = true
                // Closing at once would drop the verdict.
                return loop.after(
                    timing.electionTimeout.lowerBound,
                    Block { line.close("host \(line.host) runs on an old copy of its directory") })
            }
            let peer = learn(line.host, at: theirs.address)
            peer.beat = theirs
            guard !line.isDialled else { return }
            line.send(.beat(beat))
            dial(peer)
        case (.ask(let id, let group, let request), false):
            owner?.serve(request, group) { line.send(.answer(id: id, $0)) }
        case (.answer(let id, let result), true):
            if questions[id]?.host == line.host { questions.removeValue(forKey: id)?.answer(result) }
        default: refuse(line, "it sent a message that belongs to the other direction")
        }
    }

    /// A beat is the first message in each direction, so nothing else of another generation is ever heard.
    private func meet(_ generation: HostGeneration, on line: Line) {
        guard owner?.heard(of: generation, from: line.host) != true else {
            for line in sortedPeers.compactMap(\.line) + accepted { line.close("host \(me) has joined restored hosts") }
            return
        }
        let reason = beat.generation.refusal(of: generation.id, on: line.host)
        if !line.isDialled { line.send(.beat(beat)) }
        (line.isForeign, line.isIgnored, line.isSilent) = (true, true, true)
        if line.isDialled { peers[line.host]?.failure = reason }
        // Later, because an empty host joins this generation and closes the line.
        let pause = timing.electionTimeout.upperBound
        loop.after(pause, Block { [logger] in if !line.isEnded { logger.warning("\(reason)") } })
        // Closing at once would drop the beat, and the other host would call again and again.
        loop.after(pause * 10, Block { line.close(reason) })
    }

    private func refuse(_ line: Line, _ reason: String) {
        logger.error("ending the connection with host \(line.host): \(reason); check its release and its certificate")
        line.close(reason)
    }

    /// A link never begins a replica: that could bring back one that has left, or a group that is deleted.
    private func accept(_ id: UInt64, _ hello: Hello, on line: Line) {
        switch owner?.port(for: hello) {
        case nil: break
        case .failure(let end): line.send(.close(link: id, end))
        case .success(let port):
            guard port.linkCount < Self.maximumLinksPerReplica else {
                return line.send(.close(link: id, LinkEnd("the replica on host \(me) has too many links")))
            }
            let link = Link(id, with: line.host, port, hello: hello)
            link.line = line
            line.links[id] = link
            port.add(link)
            admit(link)
        }
    }

    /// Answers the hello of a link, unless its replica has yet to start.
    func admit(_ link: Link) {
        guard let receiver = link.port.receiver, let hello = link.hello, !link.isEnded else { return }
        switch receiver.admit(hello) {
        case .accepted:
            owner?.met(hello, on: link.port)
            link.isOpen = true
            link.emit(.opened(link: link.id, receiver.hello))
        case .refused where owner?.isSuperseded(hello) == true:
            link.end(LinkEnd("the group was recovered without host \(hello.node)", .superseded), tellsOtherEnd: true)
        case .refused(let reason): link.end(LinkEnd("host \(me) refused this node: \(reason)"), tellsOtherEnd: true)
        case .removed(let reason): link.end(LinkEnd(reason, .removed), tellsOtherEnd: true)
        }
    }

    private func receive(_ request: PeerRequest, on link: Link) {
        guard link.isOpen, let receiver = link.port.receiver, let hello = link.hello else { return }
        guard receiver.admit(hello) == .accepted else {
            return link.end(LinkEnd("the members have changed since the link was opened"), tellsOtherEnd: true)
        }
        link.rests = request.rests
        if case .snapshot = request { hasReceivedSnapshot = true }
        receiver.receive(request, reply: link)
    }
}
