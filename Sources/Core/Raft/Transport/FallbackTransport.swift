/// A transport that tries other known addresses if a member does not answer at the address in the log: its earlier
/// addresses, and the one that this node's operator has given.
///
/// A mistyped address must not cut off a member, and members that have all moved must be able to find each other. As on
/// any link, the peer must prove that it is the member. If no address has ever changed, this transport does nothing.
final class FallbackTransport: Transport {
    private struct Known {
        /// The addresses at which each member was called, newest first. Once one of them has led to the member, only
        /// that one and the newest are kept.
        var addresses: [NodeID: [String]] = [:]
        /// The addresses that the operator has given and that are not in the log yet.
        var given: [NodeID: String]
        /// The address pairs about which a warning was already logged.
        var warned: [NodeID: [String]] = [:]
    }
    /// The maximum number of addresses to remember per member, and so of wrong addresses in a row.
    private static let maximumCount = 4

    private let inner: any Transport
    private let loop: any Loop
    private let mailbox: MessageQueue<Message>
    private let patience: Duration
    private let note: @Sendable (Diagnostic) -> Void
    private let known: Locked<Known>

    /// - Parameter note: Receives messages for the log.
    init(
        _ inner: any Transport, loop: any Loop, mailbox: MessageQueue<Message>, settings: Configuration,
        note: @escaping @Sendable (Diagnostic) -> Void
    ) {
        self.inner = inner
        self.loop = loop
        self.mailbox = mailbox
        self.note = note
        // Shorter than any election timeout.
        patience = settings.heartbeatInterval
        known = Locked(
            settings.environment.addressesAreOld
                ? Known(addresses: settings.addresses.mapValues { [$0] }, given: [:]) : Known(given: settings.addresses)
        )
    }

    /// Remembers the addresses in earlier configurations, oldest first. A node that has not called anyone yet needs
    /// them, too.
    func remember(_ configurations: [ClusterConfiguration]) {
        known.withLock { known in
            for configuration in configurations {
                for member in configuration.members { _ = Self.addresses(of: member.id, at: member.address, &known) }
            }
        }
    }

    /// Returns all addresses to try, the one in the log first.
    private static func addresses(of peer: NodeID, at address: String, _ known: inout Known) -> [String] {
        var addresses = known.addresses[peer] ?? []
        if addresses.first != address {
            addresses.removeAll { $0 == address }
            addresses.insert(address, at: 0)
            if addresses.count > maximumCount { addresses.removeLast(addresses.count - maximumCount) }
            known.addresses[peer] = addresses
        }
        guard let given = known.given[peer] else { return addresses }
        // The address is in the log now, so it is treated like any other.
        if given == address { known.given[peer] = nil }
        return addresses.contains(given) ? addresses : addresses + [given]
    }

    private func addresses(of peer: NodeID, at address: String) -> [String] {
        known.withLock { Self.addresses(of: peer, at: address, &$0) }
    }

    // MARK: Transport

    func start(_ receiver: any PeerReceiver) throws { try inner.start(receiver) }
    func stop() { inner.stop() }
    func prepareConnection(to peer: NodeID, at address: String) { inner.prepareConnection(to: peer, at: address) }

    func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        connect(peer, address, observer) { [inner] in inner.connect(to: peer, at: $0, observer: $1) }
    }

    func connectForSnapshot(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        connect(peer, address, observer) { [inner] in inner.connectForSnapshot(to: peer, at: $0, observer: $1) }
    }

    private func connect(
        _ peer: NodeID, _ address: String, _ observer: any PeerLinkObserver, _ dial: @escaping FallbackLink.Dial
    ) -> any PeerLink {
        let addresses = addresses(of: peer, at: address)
        guard addresses.count > 1 else { return dial(address, observer) }
        let link = FallbackLink(addresses, loop: loop, patience: patience, observer: observer, dial: dial) {
            [weak self] found in self?.reached(peer, at: found, insteadOf: address)
        }
        link.begin()
        return link
    }

    private func reached(_ peer: NodeID, at found: String, insteadOf address: String) {
        let (isGiven, isNew) = known.withLock { known -> (Bool, Bool) in
            // Skip this if the log has named another address in the meantime.
            if known.addresses[peer]?.first == address {
                known.addresses[peer] = found == address ? [address] : [address, found]
            }
            guard found != address else {
                known.warned[peer] = nil
                return (false, false)
            }
            let isNew = known.warned[peer] != [address, found]
            known.warned[peer] = [address, found]
            return (known.given[peer] == found, isNew)
        }
        guard found != address else { return }
        if isGiven { mailbox.post(.peer(.foundElsewhere(peer, at: found))) }
        guard isNew else { return }
        let advice = isGiven ? "" : ". Start it at \(address), or correct its address with `raft member move`"
        note(
            Diagnostic(
                weight: .warning, text: "node \(peer) does not answer at \(address); using \(found) instead\(advice)"
            ))
    }

    /// Reports a refusal only if every address of the peer refuses.
    func probe(_ peer: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {
        let addresses = addresses(of: peer, at: address)
        let left = Locked(addresses.count)
        for address in addresses {
            inner.probe(peer, at: address) {
                let isLast = left.withLock { left in
                    left -= 1
                    return left == 0
                }
                if isLast { refused() }
            }
        }
    }
}

/// A link to a member that has more than one address. It dials them one after another, and uses the first one that
/// leads to the member.
final class FallbackLink: PeerLink {
    typealias Dial = @Sendable (String, any PeerLinkObserver) -> any PeerLink

    private struct State {
        var observer: (any PeerLinkObserver)?
        /// The number of addresses dialled so far.
        var begun = 0
        /// The attempts in progress; nil for an attempt whose `dial` has not returned yet.
        var attempts: [Int: (any PeerLink)?] = [:]
        /// The attempt that was successful and is used for the link.
        var carrier: Int?
        /// Requests sent after an attempt succeeded but before its `dial` returned.
        var early: [PeerRequest] = []
        var reasons: [String] = []

        var isClosed: Bool { observer == nil }

        mutating func end() -> ([any PeerLink], (any PeerLinkObserver)?) {
            defer {
                attempts = [:]
                observer = nil
            }
            return (attempts.sorted { $0.key < $1.key }.compactMap(\.value), observer)
        }
    }
    private let addresses: [String]
    private let loop: any Loop
    private let patience: Duration
    private let dial: Dial
    private let onOpen: @Sendable (String) -> Void
    private let state: Locked<State>

    /// - Parameters:
    ///   - patience: How long to wait for an answer before dialling the next address. After a failure it is dialled at
    ///     once.
    ///   - onOpen: Called with the address that led to the member.
    init(
        _ addresses: [String], loop: any Loop, patience: Duration, observer: any PeerLinkObserver,
        dial: @escaping Dial, onOpen: @escaping @Sendable (String) -> Void
    ) {
        self.addresses = addresses
        self.loop = loop
        self.patience = patience
        self.dial = dial
        self.onOpen = onOpen
        state = Locked(State(observer: observer))
    }

    func begin() { dialNext() }

    private func dialNext() {
        let number = state.withLock { state -> Int? in
            guard !state.isClosed, state.carrier == nil, state.begun < addresses.count else { return nil }
            defer { state.begun += 1 }
            state.attempts[state.begun] = .some(nil)
            return state.begun
        }
        guard let number else { return }
        let link = dial(addresses[number], Attempt(self, number))
        let early = state.withLock { state -> [PeerRequest]? in
            guard state.attempts[number] != nil else { return nil }
            state.attempts[number] = link
            defer { state.early = [] }
            return state.early
        }
        if let early { for request in early { link.send(request) } } else { link.close() }
        if number + 1 < addresses.count { loop.after(patience, Block { [self] in dialNext() }) }
    }

    func send(_ request: PeerRequest) {
        let link = state.withLock { state -> (any PeerLink)? in
            guard let carrier = state.carrier, let attempt = state.attempts[carrier] else { return nil }
            if attempt == nil { state.early.append(request) }
            return attempt
        }
        link?.send(request)
    }

    func close() {
        let (links, _) = state.withLock { $0.end() }
        for link in links { link.close() }
    }

    // MARK: Events of the attempts, on any thread

    fileprivate func opened(_ number: Int, _ notify: (any PeerLinkObserver) -> Void) {
        let (observer, others) = state.withLock { state -> ((any PeerLinkObserver)?, [any PeerLink]) in
            guard !state.isClosed, state.carrier == nil, let carrier = state.attempts.removeValue(forKey: number) else {
                return (nil, [])
            }
            let others = state.attempts.sorted { $0.key < $1.key }.compactMap(\.value)
            state.carrier = number
            state.attempts = [number: carrier]
            return (state.observer, others)
        }
        guard let observer else { return }
        for link in others { link.close() }
        onOpen(addresses[number])
        notify(observer)
    }

    fileprivate func received(_ reply: PeerReply, _ number: Int) {
        let observer = state.withLock { $0.carrier == number ? $0.observer : nil }
        observer?.linkReceived(reply)
    }

    fileprivate func closed(_ number: Int, _ failure: LinkFailure) {
        enum Next {
            case nothing, dial
            case end([any PeerLink], (any PeerLinkObserver)?, LinkFailure)
        }
        let next = state.withLock { state -> Next in
            guard state.attempts.removeValue(forKey: number) != nil else { return .nothing }
            func end(_ failure: LinkFailure) -> Next {
                let (links, observer) = state.end()
                return .end(links, observer, failure)
            }
            // Only the member itself can say that this node was removed, whatever its address.
            if state.carrier == number || failure.isRemoval { return end(failure) }
            state.reasons.append("\(addresses[number]): \(failure.reason(at: addresses[number]))")
            if state.begun < addresses.count { return .dial }
            return state.attempts.isEmpty ? end(LinkFailure(state.reasons.joined(separator: "; "))) : .nothing
        }
        switch next {
        case .nothing: break
        case .dial: dialNext()
        case .end(let links, let observer, let failure):
            for link in links { link.close() }
            observer?.linkClosed(failure)
        }
    }
}

/// Observes the attempt to reach one address.
private final class Attempt: PeerLinkObserver {
    private let link: FallbackLink
    private let number: Int

    init(_ link: FallbackLink, _ number: Int) {
        self.link = link
        self.number = number
    }

    func linkOpened(_ incarnation: Incarnation) { link.opened(number) { $0.linkOpened(incarnation) } }
    func linkOpened(to peer: Hello) { link.opened(number) { $0.linkOpened(to: peer) } }
    func linkReceived(_ reply: PeerReply) { link.received(reply, number) }
    func linkClosed(_ reason: LinkFailure) { link.closed(number, reason) }
}
