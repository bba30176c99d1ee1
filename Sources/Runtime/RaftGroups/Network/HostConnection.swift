internal import DequeModule
internal import Raft

/// One connection to another host, and what waits to be sent on it. What one pass of the loop sends leaves together.
///
/// The requests of busy links take turns in the bulk lane, so that they delay neither the quiet links nor each other for long.
final class HostConnection: HostListener, Activated, @unchecked Sendable {
    // @unchecked: belongs to the host's loop.

    /// The most bytes of bulk requests that the other host has not confirmed.
    private static let window = 8 << 20
    private static let maximumBatchBytes = 128 << 10
    /// So many messages are encoded, and later decoded and freed, while they are in the processor's cache.
    private static let maximumLightCount = 24

    let host: NodeID
    let isDialled: Bool
    private unowned let connections: HostConnections
    private let loop: any Loop
    private var channel: (any HostChannel)?
    private(set) var isEnded = false
    private(set) var heardAt: Instant
    private(set) var heardAtBeat: Int
    var isSilent = false
    /// Whether messages from the other host are dropped.
    var isIgnored = false
    /// The first beat of the other host, if that is of another generation or this one's is pending. The connection then stays
    /// silent.
    var foreignBeat: HostBeat?
    /// The links that this host has opened on a connection that it has dialled, or else the other host's.
    @exclusivity(unchecked) var links: [UInt64: Link] = [:]

    @exclusivity(unchecked) private var light: [HostMessage] = []
    @exclusivity(unchecked) private var bulk: [HostMessage] = []
    /// The links with a backlog, in the order of their turns.
    @exclusivity(unchecked) private var busy: Deque<Link> = []
    private var unconfirmedBytes = 0
    private var isPosted = false

    init(to host: NodeID, isDialled: Bool, _ connections: HostConnections, _ channel: (any HostChannel)? = nil) {
        self.host = host
        self.isDialled = isDialled
        self.connections = connections
        self.channel = channel
        loop = connections.loop
        (heardAt, heardAtBeat) = (loop.now, connections.beatCount)
    }

    var isOpen: Bool { channel != nil }
    var isBacklogged: Bool { channel?.isBacklogged ?? false }
    var sortedLinks: [Link] { links.values.sorted { $0.id < $1.id } }

    // MARK: Sending

    /// - Parameter isBulk: whether a host that replies must use the bulk lane, however small the message is.
    func send(_ message: HostMessage, isBulk: Bool = false) {
        guard !isEnded else { return }
        if !isDialled, isBulk || message.byteCount > Link.largeBytes {
            bulk.append(message)
        } else {
            light.append(message)
        }
        if light.count >= Self.maximumLightCount, let channel { flush(&light, to: channel, isBulk: false) }
        post()
    }

    /// A beat does not wait for the groups that are ready to run.
    func send(atOnce beat: HostBeat) {
        guard let channel else { return }
        light.append(.beat(beat))
        flush(&light, to: channel, isBulk: false)
    }

    func send(inTurn message: HostMessage, of link: Link) {
        if link.backlog.isEmpty { busy.append(link) }
        link.backlog.append(message)
        post()
    }

    private func post() {
        guard !isPosted else { return }
        isPosted = true
        loop.post(self)
    }

    func activate() {
        isPosted = false
        guard let channel else { return }
        while unconfirmedBytes < Self.window, let link = busy.popFirst() {
            guard let message = link.backlog.popFirst() else { continue }
            unconfirmedBytes += message.byteCount
            bulk.append(message)
            if !link.backlog.isEmpty { busy.append(link) }
        }
        flush(&light, to: channel, isBulk: false)
        flush(&bulk, to: channel, isBulk: true)
    }

    private func flush(_ messages: inout [HostMessage], to channel: any HostChannel, isBulk: Bool) {
        var (start, byteCount) = (0, 0)
        for position in messages.indices {
            let size = messages[position].byteCount
            if position > start, byteCount + size > Self.maximumBatchBytes {
                channel.send(Array(messages[start..<position]), isBulk: isBulk)
                (start, byteCount) = (position, 0)
            }
            byteCount += size
        }
        if start < messages.count { channel.send(start == 0 ? messages : Array(messages[start...]), isBulk: isBulk) }
        messages.removeAll(keepingCapacity: messages.count <= 1024)
    }

    func close(_ reason: String) {
        guard !isEnded else { return }
        activate()
        channel?.close(reason)
        ended(reason, isBroken: false)
    }

    // MARK: From the network

    func opened(_ channel: any HostChannel) {
        guard !isEnded else { return channel.close("it is no longer needed") }
        self.channel = channel
        (heardAt, heardAtBeat) = (loop.now, connections.beatCount)
        connections.opened(self)
    }

    func received(_ messages: [HostMessage], isBulk: Bool) {
        guard !isEnded, foreignBeat == nil else { return }
        (heardAt, heardAtBeat, isSilent) = (loop.now, connections.beatCount, false)
        for (position, message) in messages.enumerated() where !isEnded && !isIgnored {
            guard case .credit(let count) = message else {
                deliver(
                    message, nextLink: position + 1 < messages.count ? messages[position + 1].replicationLink : nil)
                continue
            }
            unconfirmedBytes -= min(max(count, 0), unconfirmedBytes)
            if !busy.isEmpty { post() }
        }
        if isBulk, !isDialled { send(.credit(messages.reduce(0) { $0 + $1.byteCount })) }
    }

    /// Messages that follow each other on one link share a step, and so may the last one with those of the next batch.
    private func deliver(_ message: HostMessage, nextLink: UInt64?) {
        guard let nextLink, let id = message.replicationLink, id != nextLink,
            let replica = links[id]?.replica
        else { return connections.received(message, on: self) }
        replica.run { connections.received(message, on: self) }
    }

    func ended(_ reason: String, isBroken: Bool) {
        guard !isEnded else { return }
        (isEnded, channel, light, bulk, busy) = (true, nil, [], [], [])
        connections.ended(self, reason, isBroken: isBroken)
    }
}

extension HostMessage {
    /// The link of an append, a heartbeat, or the reply to one. Nil for other messages.
    fileprivate var replicationLink: UInt64? {
        switch self {
        case .request(let link, .append), .request(let link, .heartbeat): link
        case .reply(let link, .append), .reply(let link, .heartbeat): link
        default: nil
        }
    }
}
