/// The part of one client's connection in the ``MemoryAccount``, and how long that client may leave it unused.
///
/// A connection gets at most half of the memory for requests, and half of that for answers. Its answers also get at
/// most a quarter of `maximumQueuedBytes`. The first 16 KiB (gRPC) or 64 KiB (native) of each request are not counted,
/// nor are the copies that are made while one answer is built.
package final class ConnectionMemory: Sendable {
    /// Large requests, from their first bytes until they are answered.
    package let requests: MemoryShare
    /// Answers and messages of streams, from when they are built until the socket takes them.
    package let answers: MemoryShare
    private let account: MemoryAccount
    private let limits: TransportLimits
    private let log: @Sendable (String) -> Void

    /// - Parameter log: gets a line for each call or connection that is ended because its client stalls.
    init(
        _ account: MemoryAccount, for principal: Principal, limits: TransportLimits,
        log: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.account = account
        self.limits = limits
        self.log = log
        requests = account.requests.makeShare(for: principal)
        answers = account.answers.makeShare(for: principal)
    }

    deinit { close() }

    /// What a request of this size is counted as. It is held twice: as a message, and as an entry of the log.
    package static func cost(ofRequest byteCount: Int) -> Int { 2 * byteCount }

    /// Whether a client that reads nothing gets only ``TransportLimits/stallTimeout``, because it holds much memory or
    /// others need it. Otherwise it gets ``TransportLimits/pauseTimeout``.
    ///
    /// - Parameters:
    ///   - queuedBytes: all bytes that wait for the client.
    ///   - answerBytes: the part of them that is answers to calls, and not messages of streams.
    package func isCostly(queuedBytes: Int, answerBytes: Int) -> Bool {
        answerBytes > TransportLimits.hardMessageBytes || queuedBytes > limits.maximumQueuedBytes
            || (queuedBytes > MemoryShare.smallBytes && account.answers.isScarce)
    }

    /// How long a client may send nothing of a request for which memory is reserved.
    package var requestTimeout: Duration { requests.hasRoom ? limits.pauseTimeout : limits.stallTimeout }

    /// Logs why a call or the connection was ended.
    package func noteStall(_ reason: String) { log(reason) }

    /// Releases all bytes and ends all waits, because the connection has ended.
    package func close() {
        requests.close()
        answers.close()
    }
}
