public import Raft

/// Limits and timeouts of connections. Each one bounds the memory or time that a remote side can cost this process.
public struct TransportLimits: Sendable {
    /// The maximum number of accepted connections, including those still in their handshake.
    public var maximumConnections = 4096
    /// The number of ``maximumConnections`` that are reserved for peers.
    public var reservedPeerConnections = 64
    /// The maximum number of accepted connections from one address, not counting peers. IPv6 addresses count as one if
    /// their first 64 bits are equal, because one host usually controls such a whole range.
    public var maximumConnectionsPerAddress = 1024
    /// The maximum number of unfinished handshakes. Above it the oldest one is dropped: a legitimate handshake takes
    /// milliseconds.
    public var maximumHandshakes = 512
    /// The maximum number of unfinished handshakes from one address. Above it the oldest one from that address is
    /// dropped.
    public var maximumHandshakesPerAddress = 128
    /// The maximum number of failed handshakes from one address per second. Above it, new connections from there are
    /// closed before any cryptographic work. Does not apply to addresses from which members have connected.
    public var maximumFailedHandshakesPerAddress = 20
    /// The maximum number of open calls and streams on one connection. Clients queue further calls.
    public var maximumCallsInFlight = 1024
    /// The maximum number of open calls and streams of one caller over all of its connections. Callers are told apart
    /// by the identity in their certificate. Does not apply to members.
    public var maximumCallsInFlightPerCaller = 65_536
    /// The maximum number of calls that a client queues on one connection. Further calls fail with `resourceExhausted`.
    public var maximumWaitingCalls = 65_536
    /// The maximum size of a message in bytes; at most 4 MiB.
    public var maximumMessageBytes = 4 << 20
    /// The maximum size in bytes of all incomplete incoming messages on one connection.
    public var maximumPartialBytes = 16 << 20
    /// The maximum number of bytes queued for sending on one connection.
    ///
    /// Large reads and a client's large requests wait from a quarter of it, and nothing is read from the other side from
    /// half of it. A connection between members is closed above it.
    public var maximumQueuedBytes = 64 << 20
    /// The memory in bytes for the requests and answers of all clients: a third for requests, the rest for answers.
    /// Above it, large requests and reads wait. Does not apply to members.
    public var maximumMemoryBytes = 512 << 20 { didSet { hasOwnMemoryLimit = true } }
    /// Whether ``maximumMemoryBytes`` was set.
    package private(set) var hasOwnMemoryLimit = false
    /// Another name for ``maximumMemoryBytes``.
    public var maximumQueuedBytesInAll: Int {
        get { maximumMemoryBytes }
        set { maximumMemoryBytes = newValue }
    }
    /// The flow-control window of a stream: how many bytes may be sent before the receiver has consumed them.
    ///
    /// Unless it is set, members give each other 22 MiB, so that `Configuration.maximumInflightBytes` can be reached.
    public var streamCredit = 8 << 20 { didSet { peerStreamCredit = streamCredit } }
    /// Up to a quarter of a window is not yet returned, so this leaves a little more than 16 MiB.
    private(set) var peerStreamCredit = 22 << 20
    /// The time limit for the TLS handshake and the first frame.
    public var handshakeTimeout: Duration = .seconds(5)
    /// After this long without a byte from the other side, a ping is sent.
    public var keepaliveInterval: Duration = .seconds(2)
    /// After this long without a byte from a server or a member, the connection is closed.
    public var keepaliveTimeout: Duration = .seconds(6) { didSet { defaultPauseTimeout = keepaliveTimeout } }
    /// After this long without a sign of life from a client, its connection is closed. The default is two minutes, or
    /// ``keepaliveTimeout`` if that was set.
    public var pauseTimeout: Duration {
        get { ownPauseTimeout ?? defaultPauseTimeout }
        set { ownPauseTimeout = newValue }
    }
    private var ownPauseTimeout: Duration?
    private var defaultPauseTimeout: Duration = .seconds(120)
    /// How long the other side may read none of the bytes that are queued for it. Then its calls or its connection end.
    /// A client gets ``pauseTimeout`` instead while it holds little memory.
    public var stallTimeout: Duration = .seconds(15)
    /// After this long without a call, an accepted connection is closed gracefully.
    public var idleTimeout: Duration = .seconds(300)
    var moves = MoveSchedule()

    public init() {}

    /// The upper limit for ``maximumMessageBytes``.
    static let hardMessageBytes = 4 << 20
    /// The maximum number of bytes of urgent frames queued on one connection.
    static let maximumUrgentBytes = 4 << 20

    /// - Throws: `RaftError.Code.invalidConfiguration` for limits that admit no connection, or contradict each other.
    public func validate() throws(RaftError) {
        let counts = [
            ("maximumConnections", maximumConnections), ("maximumConnectionsPerAddress", maximumConnectionsPerAddress),
            ("maximumHandshakes", maximumHandshakes), ("maximumHandshakesPerAddress", maximumHandshakesPerAddress),
            ("maximumFailedHandshakesPerAddress", maximumFailedHandshakesPerAddress),
            ("maximumCallsInFlight", maximumCallsInFlight),
            ("maximumCallsInFlightPerCaller", maximumCallsInFlightPerCaller),
            ("maximumMessageBytes", maximumMessageBytes),
            ("maximumPartialBytes", maximumPartialBytes), ("maximumQueuedBytes", maximumQueuedBytes),
            ("maximumMemoryBytes", maximumMemoryBytes), ("streamCredit", streamCredit),
        ]
        for (name, count) in counts where count < 1 {
            throw RaftError(.invalidConfiguration, "\(name) \(count) is not above 0; with it no call could be served")
        }
        let times = [
            ("handshakeTimeout", handshakeTimeout), ("keepaliveInterval", keepaliveInterval),
            ("keepaliveTimeout", keepaliveTimeout), ("stallTimeout", stallTimeout), ("idleTimeout", idleTimeout),
            ("pauseTimeout", pauseTimeout),
        ]
        for (name, time) in times where time <= .zero {
            throw RaftError(.invalidConfiguration, "\(name) \(time) is not above 0; every connection would be closed")
        }
        guard (0..<maximumConnections).contains(reservedPeerConnections) else {
            throw RaftError(
                .invalidConfiguration,
                "reservedPeerConnections is \(reservedPeerConnections), but must be from 0 to less than maximumConnections \(maximumConnections); leave some connections for clients"
            )
        }
        guard keepaliveTimeout > keepaliveInterval else {
            throw RaftError(
                .invalidConfiguration,
                "keepaliveTimeout \(keepaliveTimeout) is not above keepaliveInterval \(keepaliveInterval); leave time for the answer to a ping"
            )
        }
        guard maximumMessageBytes <= Self.hardMessageBytes else {
            throw RaftError(
                .invalidConfiguration,
                "maximumMessageBytes \(maximumMessageBytes) is above its upper limit \(Self.hardMessageBytes)"
            )
        }
    }
}
