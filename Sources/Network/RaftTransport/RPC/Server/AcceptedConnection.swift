internal import CoreMetrics
package import NIOCore
internal import Raft

/// A connection whose protocol is not ours: who called, and its part in the limits of the listener.
///
/// It keeps the connection's place for as long as it exists.
package final class AcceptedConnection: Sendable {
    /// Adds the handlers of a protocol to the end of a channel's pipeline, on the channel's event loop. They send and
    /// receive the bytes above TLS.
    ///
    /// The channel gets a `ChannelShouldQuiesceEvent`, once, when the connection must end: because the server stops, or
    /// because the caller's certificate is no longer valid. Then it accepts no new calls, finishes the open ones and
    /// closes. What is still open after a second is closed by the listener.
    package typealias Opener = @Sendable (AcceptedConnection, any Channel) throws -> Void

    /// The caller's identity, from its certificate.
    package let principal: Principal
    package let limits: TransportLimits
    private let quota: CallQuota
    package let memory: ConnectionMemory
    let metrics: TransportMetrics
    private let place: ConnectionRegistry.Place?

    init(
        _ principal: Principal, limits: TransportLimits, quota: CallQuota, memory: ConnectionMemory,
        metrics: TransportMetrics, place: ConnectionRegistry.Place?
    ) {
        self.principal = principal
        self.limits = limits
        self.quota = quota
        self.memory = memory
        self.metrics = metrics
        self.place = place
    }

    /// Creates a connection without a listener: for tests, and for simulations.
    package convenience init(_ principal: Principal, limits: TransportLimits = TransportLimits()) {
        self.init(
            principal, limits: limits,
            quota: CallQuotas(maximum: limits.maximumCallsInFlightPerCaller).share(of: principal),
            memory: ConnectionMemory(MemoryAccount(limits), for: principal, limits: limits),
            metrics: TransportMetrics(NOOPMetricsHandler.instance),
            place: nil)
    }

    /// Reserves a part of the caller's quota for a call or a stream. It is given back when the last reference to it is
    /// released.
    ///
    /// - Returns: nil if the caller has reached ``TransportLimits/maximumCallsInFlightPerCaller``.
    package func beginCall() -> CallSlot? { quota.take() ? CallSlot(quota) : nil }

    /// Counts a finished call in the metrics.
    package func ended(_ method: Method, _ code: RPCStatus.Code) { metrics.ended(method, code) }

    /// While other calls are open on a connection, the latency of one in this many is recorded.
    package static let callsPerTiming = TransportMetrics.callsPerTiming

    /// Records the latency of a call that is being answered with success. Streams have none.
    ///
    /// - Parameter arrival: when the request had arrived completely.
    package func answered(_ method: Method, since arrival: NIODeadline) {
        metrics.took(method, .nanoseconds((NIODeadline.now() - arrival).nanoseconds))
    }
}
