internal import NIOCore
internal import Raft

/// The accepted connections of one listener. Enforces their limits, and notifies them when the listener stops.
final class ConnectionRegistry: Sendable {
    /// The reserved place of one accepted connection, from its TCP handshake to its end. The connection may move to
    /// another channel.
    final class Place: @unchecked Sendable {
        // @unchecked: `isCommon` is written once, under the registry's lock.
        fileprivate let registry: ConnectionRegistry
        fileprivate let address: RemoteAddress?
        fileprivate var isCommon = false
        fileprivate init(_ registry: ConnectionRegistry, _ address: RemoteAddress?) {
            self.registry = registry
            self.address = address
        }
        deinit { registry.leave(self) }
    }

    /// How a connection ends when the listener stops.
    enum Ending {
        case atOnce
        /// Accepts no new calls, and has some time to finish the open ones.
        case gracefully(Outbox)
        /// The same for a protocol that is not ours: see ``AcceptedConnection/Opener``.
        case quiescing
    }
    private struct Live {
        var channel: any Channel
        var ending = Ending.atOnce
    }
    private struct Handshake {
        let place: ObjectIdentifier
        let address: RemoteAddress?
    }
    /// The connections of one address.
    private struct Share {
        var handshakeCount = 0
        var commonCount = 0
    }
    private struct State {
        var live: [ObjectIdentifier: Live] = [:]
        /// Unfinished handshakes, oldest first.
        var handshakes: [Handshake] = []
        var shares: [RemoteAddress: Share] = [:]
        var failures: FailedHandshakes
        /// The addresses from which members have connected, latest last.
        var memberAddresses: [RemoteAddress] = []
        var commonCount = 0
        var enteredCount = 0
        var isClosed = false
        var closing: [any Channel] = []
    }

    private let limits: TransportLimits
    private let state: Locked<State>

    /// The maximum number of remembered member addresses.
    private static let maximumMemberAddresses = 64

    init(limits: TransportLimits) {
        self.limits = limits
        state = Locked(State(failures: FailedHandshakes(perSecond: limits.maximumFailedHandshakesPerAddress)))
    }

    /// Returns the reason to refuse a connection from this address right away; nil if it may start its handshake.
    ///
    /// Members are not refused because of other clients at their address. The cost of this exception is limited by the
    /// number of handshake threads.
    func refusal(from address: RemoteAddress?, now: NIODeadline) -> String? {
        guard let address else { return nil }
        let isSpent = state.withLock { state in
            state.failures.isSpent(address, now: now) && !state.memberAddresses.contains(address)
        }
        return isSpent
            ? "\(limits.maximumFailedHandshakesPerAddress) handshakes from the same address failed within a second"
            : nil
    }

    /// Reserves a place for a connection whose purpose is not known yet; nil when all places are taken.
    ///
    /// Stalled handshakes cannot keep others out. When the limit of unfinished handshakes is reached, for this address
    /// or for all, or when all places are taken, the oldest unfinished handshake is dropped. A legitimate handshake
    /// takes milliseconds.
    func enter(_ channel: any Channel) -> Place? {
        let place = Place(self, RemoteAddress(channel.remoteAddress))
        let (isTaken, evicted) = state.withLock { state -> (Bool, (any Channel)?) in
            guard !state.isClosed else { return (false, nil) }
            let own = place.address.flatMap { state.shares[$0]?.handshakeCount } ?? 0
            var victim: Int?
            if own >= limits.maximumHandshakesPerAddress {
                victim = state.handshakes.firstIndex { $0.address == place.address }
            } else if state.handshakes.count >= limits.maximumHandshakes
                || state.live.count >= limits.maximumConnections
            {
                victim = state.handshakes.indices.first
            }
            let evicted = victim.flatMap { Self.endHandshake(at: $0, &state) }
            guard state.live.count < limits.maximumConnections else { return (false, evicted) }
            state.live[ObjectIdentifier(place)] = Live(channel: channel)
            state.enteredCount += 1
            state.handshakes.append(Handshake(place: ObjectIdentifier(place), address: place.address))
            if let address = place.address { state.shares[address, default: Share()].handshakeCount += 1 }
            return (true, evicted)
        }
        evicted?.close(promise: nil)
        return isTaken ? place : nil
    }

    var isClosed: Bool { state.withLock { $0.isClosed } }

    /// Removes a handshake from the list, and its connection from the live ones.
    private static func endHandshake(at position: Int, _ state: inout State) -> (any Channel)? {
        let handshake = state.handshakes.remove(at: position)
        change(handshake.address, &state) { $0.handshakeCount -= 1 }
        if let address = handshake.address { state.failures.note(address, now: .now()) }
        return state.live.removeValue(forKey: handshake.place)?.channel
    }

    /// Removes a place from the list of handshakes.
    ///
    /// - Returns: whether the list contained it.
    @discardableResult
    private static func settle(_ place: Place, _ state: inout State) -> Bool {
        guard let position = state.handshakes.firstIndex(where: { $0.place == ObjectIdentifier(place) }) else {
            return false
        }
        state.handshakes.remove(at: position)
        change(place.address, &state) { $0.handshakeCount -= 1 }
        return true
    }

    private static func note(memberAt address: RemoteAddress?, _ state: inout State) {
        guard let address, state.memberAddresses.last != address else { return }
        state.memberAddresses.removeAll { $0 == address }
        if state.memberAddresses.count >= maximumMemberAddresses { state.memberAddresses.removeFirst() }
        state.memberAddresses.append(address)
    }

    private static func change(_ address: RemoteAddress?, _ state: inout State, _ change: (inout Share) -> Void) {
        guard let address, var share = state.shares[address] else { return }
        change(&share)
        state.shares[address] = share.handshakeCount == 0 && share.commonCount == 0 ? nil : share
    }

    /// Records the purpose of a connection after its handshake.
    ///
    /// - Returns: the reason why there is no room for it; nil when there is.
    func settle(_ place: Place, isPeer: Bool, channel: any Channel, ending: Ending) -> String? {
        state.withLock { state in
            // The connection was dropped just as its handshake ended.
            guard !state.isClosed, state.live[ObjectIdentifier(place)] != nil else {
                return "it was dropped before its handshake ended"
            }
            if !isPeer {
                let common = limits.maximumConnections - limits.reservedPeerConnections
                guard state.commonCount < common else {
                    return "\(common) connections are open, and only places reserved for peers are left"
                }
                let own = place.address.flatMap { state.shares[$0]?.commonCount } ?? 0
                guard own < limits.maximumConnectionsPerAddress else {
                    return "\(own) connections are open from the same address (--max-connections-per-address)"
                }
                state.commonCount += 1
                place.isCommon = true
                if let address = place.address { state.shares[address, default: Share()].commonCount += 1 }
            }
            if isPeer { Self.note(memberAt: place.address, &state) }
            state.live[ObjectIdentifier(place)] = Live(channel: channel, ending: ending)
            Self.settle(place, &state)
            return nil
        }
    }

    private func leave(_ place: Place) {
        // Released outside the lock: the deinitialization of a channel could call back into this registry.
        let last = state.withLock { state in
            if place.isCommon {
                state.commonCount -= 1
                Self.change(place.address, &state) { $0.commonCount -= 1 }
            }
            // Still in the list: the handshake failed or never finished.
            if Self.settle(place, &state), let address = place.address { state.failures.note(address, now: .now()) }
            return state.live.removeValue(forKey: ObjectIdentifier(place))
        }
        withExtendedLifetime(last) {}
    }

    /// The number of connections accepted since the start.
    var enteredCount: Int { state.withLock { $0.enteredCount } }

    var count: Int { state.withLock { $0.live.count } }

    /// Asks every connection to end, and closes those that have not ended within `grace`.
    func retireAll(_ reason: String, grace: TimeAmount) {
        let live = state.withLock { state -> [Live] in
            guard !state.isClosed else { return [] }
            state.isClosed = true
            state.closing = state.live.values.map(\.channel)
            return Array(state.live.values)
        }
        for item in live {
            let channel = item.channel
            switch item.ending {
            case .atOnce: channel.close(promise: nil)
            case .gracefully(let outbox):
                outbox.post(.retire(reason))
                channel.eventLoop.scheduleTask(in: grace) { outbox.post(.close(reason)) }
            case .quiescing:
                channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
                channel.eventLoop.scheduleTask(in: grace) { channel.close(promise: nil) }
            }
        }
    }

    /// Returns once all connections that ``retireAll(_:grace:)`` found are closed.
    func waitUntilClosed() async {
        for channel in state.withLock({ $0.closing }) { await channel.waitUntilClosed() }
    }
}

extension Channel {
    /// Returns once the channel is closed. (The future's own `get()` makes ThreadSanitizer report a false race.)
    func waitUntilClosed() async {
        await withCheckedContinuation { continuation in
            closeFuture.whenComplete { _ in continuation.resume() }
        }
    }
}
