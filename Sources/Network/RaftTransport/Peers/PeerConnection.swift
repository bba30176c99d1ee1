internal import NIOCore
internal import Raft

/// The connection on which this node calls one peer, from the dial to its end. All links to the peer share it, and so
/// do forwarded calls of clients.
///
/// Belongs to the node's loop. Created on demand; ends when the connection breaks, or some time after its last use.
final class PeerConnection: @unchecked Sendable {
    // @unchecked: all mutable state belongs to the loop.
    private enum Phase {
        case dialling
        case open(RPCConnection, Hello)
        case over
    }

    let peer: NodeID
    let address: String
    let purpose: Purpose
    private let eventLoop: any EventLoop
    private let receiver: any PeerReceiver
    private var phase = Phase.dialling
    private var abilities = PeerCodec.Abilities()
    private var links: [ObjectIdentifier: TLSPeerLink] = [:]
    /// Calls that wait until the connection is open.
    private var earlyCalls: [Call] = []
    /// The number of unanswered calls, including the early ones.
    private var callCount = 0
    /// The number of links and calls so far.
    private var useCount = 0

    /// A forwarded call of a client.
    struct Call {
        let request: [UInt8]
        let deadline: NIODeadline
        /// Called once, on the loop.
        let completion: @Sendable (Result<[UInt8], RPCStatus>) -> Void
    }
    private var dial: Dial?

    /// How long an unused connection is kept open: an election closes links and opens others soon after.
    private static let linger = TimeAmount.seconds(10)

    init(
        to peer: NodeID, at address: String, routes: PeerRoutes, purpose: Purpose, on eventLoop: any EventLoop,
        _ receiver: any PeerReceiver, limits: TransportLimits
    ) {
        self.peer = peer
        self.address = address
        self.purpose = purpose
        self.eventLoop = eventLoop
        self.receiver = receiver
        let dial = routes.dial(to: address, purpose: purpose, on: eventLoop, limits: limits) { [self] result in
            dialled(result, timeout: limits.handshakeTimeout)
        }
        self.dial = dial
        dial.begin(timeout: limits.handshakeTimeout) { principal in
            principal.node == peer
                ? nil
                : "peer certificate names \(principal), but node \(peer) was dialled at \(address); issue a certificate for node \(peer) or correct the address"
        }
    }

    /// Whether further links can use the connection.
    var isUsable: Bool {
        switch phase {
        case .dialling: true
        case .open(let connection, _): connection.isOpen
        case .over: false
        }
    }

    var carriesLinks: Bool {
        guard case .open(let connection, _) = phase else { return false }
        return connection.isOpen && !links.isEmpty
    }

    func add(_ link: TLSPeerLink) {
        useCount += 1
        links[ObjectIdentifier(link)] = link
        guard case .open(let connection, let hello) = phase else { return }
        // The members may have changed since the connection was opened, so check again whether the peer is still
        // accepted.
        switch receiver.admit(hello) {
        case .accepted: open(link, on: connection, hello)
        case .refused(let reason), .removed(let reason): end("node \(peer) at \(address) is refused here: \(reason)")
        }
    }

    private func open(_ link: TLSPeerLink, on connection: RPCConnection, _ hello: Hello) {
        var hello = hello
        hello.takesForwardedBatches = abilities.takesForwardedBatches
        link.opened(on: connection, hello, takesCompressed: abilities.takesCompressed)
    }

    func remove(_ link: TLSPeerLink) {
        guard links.removeValue(forKey: ObjectIdentifier(link)) != nil else { return }
        endIfUnused()
    }

    /// Counts as a use, so that the connection stays open for a while.
    func keepOpen() {
        useCount += 1
        endIfUnused()
    }

    /// Ends the connection after a while, unless it is used again.
    private func endIfUnused() {
        guard links.isEmpty, callCount == 0 else { return }
        let bound = NIOLoopBound((self, useCount), eventLoop: eventLoop)
        eventLoop.scheduleTask(in: Self.linger) {
            let (connection, useCount) = bound.value
            if connection.useCount == useCount { connection.end("it is no longer needed") }
        }
    }

    /// Forwards a call, immediately or once the connection is open.
    func call(_ call: Call) {
        useCount += 1
        switch phase {
        case .dialling:
            callCount += 1
            earlyCalls.append(call)
        case .open(let connection, _):
            callCount += 1
            make(call, on: connection)
        case .over:
            call.completion(.failure(RPCStatus(.unavailable, "node \(peer) cannot be reached", wasSent: false)))
        }
    }

    private func make(_ call: Call, on connection: RPCConnection) {
        let left = Duration.nanoseconds(max(1_000_000, (call.deadline - .now()).nanoseconds))
        connection.call(PeerMethods.forwardToLeader, call.request, timeout: left) { [self] result in
            callCount -= 1
            endIfUnused()
            call.completion(result)
        }
    }

    private func dialled(_ result: Result<RPCConnection, RPCStatus>, timeout: Duration) {
        dial = nil
        guard case .dialling = phase else { return }
        switch result {
        case .failure(let status): end(status.message)
        case .success(let connection):
            let hello = PeerCodec.encode(receiver.hello, generation: SupersededList.of(receiver))
            connection.call(PeerService.hello(purpose), hello, timeout: timeout) {
                [self] result in
                greeted(result, connection, timeout: timeout)
                moveBeforeExpiry(timeout: timeout)
            }
        }
    }

    private func greeted(_ result: Result<[UInt8], RPCStatus>, _ connection: RPCConnection, timeout: Duration) {
        guard case .dialling = phase else { return }
        let hello: Hello
        do throws(RPCStatus) {
            let bytes: [UInt8]
            switch result {
            case .success(let answer): bytes = answer
            case .failure(let status):
                switch HelloRefusal(decoding: status.details) {
                case .successor(let other): SupersededList.deliver(other, from: connection.server, to: receiver)
                case .asksToRejoin(let token):
                    RejoinQuestion.answer(token, on: connection, by: receiver, timeout: timeout)
                case .removed, .recovered, nil: break
                }
                throw RPCStatus(
                    status.code, "node \(peer) at \(address) refused this node: \(status.message)",
                    details: status.details)
            }
            hello = try PeerCodec.decodeHello(bytes)
            abilities = PeerCodec.abilities(hello: bytes)
            try PeerService.check(hello, against: connection.server)
            switch receiver.admit(hello) {
            case .accepted: break
            case .refused(let reason), .removed(let reason):
                throw RPCStatus(.failedPrecondition, "node \(peer) at \(address) is refused here: \(reason)")
            }
        } catch {
            return end(error.message, isRemoval: HelloRefusal(decoding: error.details) == .removed)
        }
        phase = .open(connection, hello)
        for link in sortedLinks { open(link, on: connection, hello) }
        let calls = earlyCalls
        earlyCalls = []
        for call in calls { make(call, on: connection) }
    }

    private func moveBeforeExpiry(timeout: Duration) {
        guard case .open(let connection, let known) = phase else { return }
        connection.moveBeforeExpiry { [weak self] next, done in
            guard let self else { return done(false) }
            next.call(PeerService.hello(purpose), PeerCodec.encode(receiver.hello), timeout: timeout) {
                [receiver] result in
                guard let hello = try? PeerCodec.decodeHello(result.get()) else { return done(false) }
                // The links have told their observers which incarnation answers.
                done(
                    (hello.node, hello.incarnation) == (known.node, known.incarnation)
                        && receiver.admit(hello) == .accepted)
            }
        } didMove: { [weak self] in
            guard let self, case .open(let connection, _) = phase else { return }
            for link in sortedLinks { link.moved(on: connection) }
        }
    }

    private var sortedLinks: [TLSPeerLink] { links.sorted { $0.key < $1.key }.map(\.value) }

    /// Ends the connection and closes all links without notifying their observers.
    func stop() {
        let ended = sortedLinks
        links = [:]
        for link in ended { link.close() }
        end("this node's transport has stopped")
    }

    /// Ends the connection and all links, and reports the reason.
    func end(_ reason: String, isRemoval: Bool = false) {
        if case .over = phase { return }
        // The underlying connection closes when its last reference is released.
        phase = .over
        dial?.cancel()
        dial = nil
        let ended = sortedLinks
        links = [:]
        let calls = earlyCalls
        earlyCalls = []
        for link in ended { link.failed(reason, isRemoval: isRemoval) }
        for call in calls { call.completion(.failure(RPCStatus(.unavailable, reason, wasSent: false))) }
    }
}
