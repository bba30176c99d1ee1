internal import Raft

extension TransportSession {
    func run(_ check: TransportConformance.Check) async throws {
        switch check {
        case .opens: try await opens()
        case .requests: try await requests()
        case .replies: try await replies()
        case .forwards: try await forwards()
        case .largeMessages: try await largeMessages()
        case .admission: try await admission()
        case .admitsEachRequest: try await admitsEachRequest()
        case .identities: try await identities()
        case .closes: try await closes()
        case .stops: try await stops()
        case .silentLinks: try await silentLinks()
        case .probes: try await probes()
        case .callbacks: try await callbacks()
        }
        try checkCallbacks()
    }

    private func opens() async throws {
        caller.call { caller.transport.prepareConnection(to: 2, at: callee.address) }
        let link = try await open()
        try await deliver([SampleMessages.vote(round: 1)], on: link)
        for (node, other) in [(caller, callee), (callee, caller)] {
            try require(!node.hellos.isEmpty, or: "node \(node.hello.node) was not asked to admit the other node")
            try require(node.hellos.allSatisfy(other.isDescribed), or: "a hello arrived changed; \(Self.advice)")
        }
        let events = link.events
        try require(
            events.incarnation == callee.hello.incarnation && events.hello.map(callee.isDescribed) != false,
            or: "the observer of a link got something else than the peer's hello")
    }

    private func requests() async throws {
        let link = try await open()
        for request in SampleMessages.requests { try await deliver([request], on: link) }
        try await deliver([SampleMessages.snapshot(byteCount: 1000)], on: open(forSnapshot: true))
    }

    private func replies() async throws {
        let links = [try await open(), try await open()]
        var paths: [any ReplyPath] = []
        for (round, link) in zip(1...2 as ClosedRange<UInt64>, links) {
            paths += try await deliver([SampleMessages.vote(round: round)], on: link)
        }
        // The later request is answered first.
        try await answer(SampleMessages.granted(round: 2), by: paths[1], on: links[1])
        try await answer(SampleMessages.granted(round: 1), by: paths[0], on: links[0])
        if paths[0].isReusable {
            try await answer(
                SampleMessages.granted(round: 3), by: paths[0], on: links[0], as: "a second reply on a reusable path")
        }
        for (request, reply) in SampleMessages.exchanges {
            try await exchange(request, for: reply, on: links[0])
        }
        try await exchange(
            SampleMessages.snapshot(byteCount: 10), for: SampleMessages.snapshotReply, on: open(forSnapshot: true))
        try require(
            links[1].events.replies.allSatisfy { $0 == SampleMessages.granted(round: 2) },
            or: "a reply arrived on another link than its request")
    }

    private func exchange(_ request: PeerRequest, for reply: PeerReply, on link: RecordingLink) async throws {
        try await answer(reply, by: deliver([request], on: link)[0], on: link)
    }

    private func forwards() async throws {
        let link = connect()
        let ids = 1...100 as ClosedRange<UInt64>
        let paths = try await deliver(ids.map { SampleMessages.forward(id: $0, byteCount: 10) }, on: link)
        let replies = ids.map { SampleMessages.output(id: $0, byteCount: 10) }
        for (path, reply) in zip(paths, replies) { callee.call { path.send(reply) } }
        try await wait(on: link, or: "not every forwarded write got its reply") {
            Set(link.events.replies).isSuperset(of: replies)
        }
        try await settle()
        try require(
            callee.arrivals.count == ids.count, or: "a forwarded write arrived twice, and would be applied twice")
    }

    private func largeMessages() async throws {
        // The upper limits of `maximumAppendBytes` and `snapshotPieceBytes`. Four such appends are within the default
        // of `maximumInflightBytes`.
        let entryBytes = 3968 << 10
        let pieceBytes = 3 << 20
        let link = try await open()
        try await deliver((1...4).map { SampleMessages.append(sequence: $0, byteCount: entryBytes) }, on: link)
        try await exchange(
            SampleMessages.forward(id: 1, byteCount: entryBytes),
            for: SampleMessages.output(id: 1, byteCount: entryBytes),
            on: link)
        try await deliver([SampleMessages.snapshot(byteCount: pieceBytes)], on: open(forSnapshot: true))
    }

    private func admission() async throws {
        let reason = "the check does not want it"
        for admission in [Admission.refused(reason), .removed(reason)] {
            callee.admission = admission
            for forSnapshot in [false, true] {
                let link = connect(forSnapshot: forSnapshot)
                try link.send(forSnapshot ? SampleMessages.snapshot(byteCount: 10) : SampleMessages.vote(round: 1))
                let failure = try await refusal(of: link, "the peer refuses the caller")
                try require(failure?.reason.contains(reason) == true, or: "the caller did not learn why it is refused")
                let isRemoval = admission == .removed(reason)
                try require(
                    failure?.isRemoval == isRemoval, or: "`isRemoval` is \(!isRemoval), but the peer said \(admission)")
            }
            try await settle()
            try require(callee.arrivals.isEmpty, or: "a request of a refused node arrived")
        }
        callee.admission = .accepted
        caller.admission = .removed(reason)
        let failure = try await refusal(of: connect(), "the caller refuses the peer")
        try require(failure?.isRemoval == false, or: "`isRemoval` is true, but the peer was removed, not the caller")
    }

    private func admitsEachRequest() async throws {
        let link = try await open()
        try await deliver([SampleMessages.vote(round: 1)], on: link)
        callee.admission = .refused("the members have changed")
        let request = SampleMessages.vote(round: 2)
        link.send(request)
        try await wait(or: "the link of a node that is no longer accepted did not close") {
            try require(!callee.hasReceived(request), or: "a request of a node that is no longer accepted arrived")
            return link.events.failure != nil
        }
        callee.admission = .accepted
        try await reconnect(after: "the node was accepted again")
    }

    private func identities() async throws {
        let link = try await open()
        let request = SampleMessages.vote(round: 1, candidate: 3)
        link.send(request)
        try await settle()
        try require(!callee.hasReceived(request), or: "node 1 got a request through in the name of node 3")
        try await refusal(of: connect(to: 3), "node 2 answers at the address that was given for node 3")
    }

    private func closes() async throws {
        let link = try await open()
        let other = try await open()
        let path = try await deliver([SampleMessages.vote(round: 1)], on: link)[0]
        link.close()
        let late = SampleMessages.vote(round: 2)
        link.send(late)
        callee.call { path.send(SampleMessages.granted(round: 1)) }
        try await settle()
        try require(!callee.hasReceived(late), or: "a request arrived that was sent after `close()`")
        try require(
            link.events.replies.isEmpty && link.events.failure == nil, or: "the observer got an event after `close()`")
        try await exchange(SampleMessages.vote(round: 3), for: SampleMessages.granted(round: 3), on: other)
    }

    private func stops() async throws {
        let incoming = try await open()
        let outgoing = try await open(from: callee)
        // Its reply will never come, and only the end of the link tells the sender so.
        try await deliver([SampleMessages.forward(id: 1, byteCount: 10)], on: incoming)
        callee.stop()
        try await wait(or: "a link to a stopped transport did not close") { incoming.events.failure != nil }
        try await settle()
        outgoing.send(SampleMessages.vote(round: 1, candidate: 2))
        try await refusal(of: connect(), "the peer's transport has stopped")
        try await settle()
        try require(caller.arrivals.isEmpty, or: "a link of a stopped transport delivered a request")
    }

    private func silentLinks() async throws {
        guard let silence = place.silence else { return }
        let link = try await open()
        let bulk = try await open(forSnapshot: true)
        try await exchange(SampleMessages.vote(round: 1), for: SampleMessages.granted(round: 1), on: link)
        try await silence()
        let request = SampleMessages.forward(id: 1, byteCount: 10)
        link.send(request)
        try bulk.send(SampleMessages.snapshot(byteCount: 10))
        try await wait(or: "a silent link did not close") {
            try require(!callee.hasReceived(request), or: "a request arrived after `silence`; check that it drops all")
            return link.events.failure != nil
        }
        try await wait(or: "a silent link for snapshots did not close") { bulk.events.failure != nil }
        try await reconnect(after: "the silent links had closed")
    }

    private func probes() async throws {
        for admission in [Admission.accepted, .refused("a stranger")] {
            callee.admission = admission
            caller.probe(callee)
            try await settle()
            try require(!caller.wasRefused, or: "a probe reported that nothing listens, but the peer runs")
        }
    }

    /// Goes through each way in which a link can end. The nodes and links record what is out of order.
    private func callbacks() async throws {
        let link = connect()
        try await exchange(
            SampleMessages.forward(id: 1, byteCount: 1), for: SampleMessages.output(id: 1, byteCount: 1), on: link)
        try await refusal(of: connect(to: 3), "there is no node 3")
        try await open().close()
        callee.admission = .refused("the members have changed")
        link.send(SampleMessages.vote(round: 1))
        try await settle()
        callee.admission = .accepted
        try await reconnect(after: "the node was accepted again")
        _ = try await open(from: callee)
        callee.stop()
        caller.probe(callee)
        try await settle()
    }
}
