internal import NIOCore
internal import RaftTransport

/// Since when the client of an HTTP/2 connection has made no progress, as of the last check.
struct HTTP2Stalls {
    var lastCheck: NIODeadline
    /// When the client last sent or read anything.
    var lastSign: NIODeadline
    /// The connection's time of its last read, to notice a change.
    var seenRead = NIODeadline.distantPast
    var hasPinged = false
    /// When the full socket last took bytes; nil if it is not full.
    var fullSince: NIODeadline?
    /// For each stream with queued bytes, when the last of them left.
    var lastSends: [HTTP2Codec.StreamID: NIODeadline] = [:]
    /// For each stream with reserved memory, when the last part of its request arrived.
    var lastParts: [HTTP2Codec.StreamID: NIODeadline] = [:]

    init(at now: NIODeadline) {
        lastCheck = now
        lastSign = now
    }
}

/// Tells slow clients from stalled ones. A client that stalls loses the calls that hold memory, and only much later its
/// connection.
extension HTTP2Connection {
    /// - Returns: the reason to close the connection; nil to keep it.
    func checkStalls() -> String? {
        let now = eventLoop.now
        defer { stalls.lastCheck = now }
        let isSocketMoving = !codec.isWritable && context?.hasSentData(within: now - stalls.lastCheck) == true
        let (backlogs, hasSent) = codec.takeProgress()
        if lastRead != stalls.seenRead {
            stalls.seenRead = lastRead
            stalls.hasPinged = false
            stalls.lastSign = now
        }
        if isSocketMoving || hasSent { stalls.lastSign = now }
        stalls.fullSince = codec.isWritable ? nil : isSocketMoving || hasSent ? now : stalls.fullSince ?? now

        let earlier = stalls.lastSends
        stalls.lastSends = [:]
        for backlog in backlogs {
            // A stream that only waits for its turn behind others is not stalled.
            let isMoving = backlog.hasSent || isSocketMoving || (hasSent && backlog.hasWindow)
            stalls.lastSends[backlog.id] = isMoving ? now : earlier[backlog.id] ?? now
        }
        endStalledAnswers(backlogs, at: now)
        endStalledRequests(at: now)

        let timeout = limits.pauseTimeout
        if let fullSince = stalls.fullSince, now - fullSince > timeout.timeAmount {
            return "it has read nothing for \(timeout)"
        }
        // Without streams the client may still be reading its last answer, and the idle timeout applies.
        guard !streams.isEmpty, now - stalls.lastSign > timeout.timeAmount else { return nil }
        return "nothing arrived for \(timeout), not even the answer to a ping"
    }

    private func endStalledAnswers(_ backlogs: [HTTP2Codec.Backlog], at now: NIODeadline) {
        func isAnswer(_ backlog: HTTP2Codec.Backlog) -> Bool {
            if case .finished? = streams[backlog.id]?.use { true } else { false }
        }
        func stalled(for timeout: Duration) -> [HTTP2Codec.Backlog] {
            backlogs.filter { now - (stalls.lastSends[$0.id] ?? now) > timeout.timeAmount }
        }
        let candidates = stalled(for: limits.stallTimeout)
        // The other calls of a client that is alive would wait for the memory of its unread streams for ever.
        let isInOwnWay =
            connection.memory.answers.isFull && now - stalls.lastSign < (limits.stallTimeout / 2).timeAmount
        let isCostly =
            isInOwnWay
            || connection.memory.isCostly(
                queuedBytes: candidates.reduce(0) { $0 + $1.byteCount },
                answerBytes: candidates.filter(isAnswer).reduce(0) { $0 + $1.byteCount })
        let timeout = isCostly ? limits.stallTimeout : limits.pauseTimeout
        // A watch that holds little may stay unread for as long as its client lives.
        let ended = isCostly ? candidates : stalled(for: timeout).filter(isAnswer)
        guard !ended.isEmpty else { return }
        let byteCount = ended.reduce(0) { $0 + $1.byteCount }
        connection.memory.noteStall(
            "it has read none of \(byteCount) queued bytes for \(timeout); ending \(ended.count) of its calls")
        // A status cannot follow a part of a message. gRPC reports this reset as RESOURCE_EXHAUSTED.
        for backlog in ended { codec.reset(backlog.id, .enhanceYourCalm) }
    }

    private func endStalledRequests(at now: NIODeadline) {
        guard !stalls.lastParts.isEmpty else { return }
        let timeout = connection.memory.requestTimeout
        let reason = "no part of a begun request arrived for \(timeout)"
        for (id, lastPart) in stalls.lastParts where now - lastPart > timeout.timeAmount {
            guard let stream = streams[id], stream.isReceiving else { continue }
            connection.memory.noteStall("\(reason); ending the call")
            if case .call(let method, _, _, _) = stream.use {
                refuse(stream, RPCStatus(.resourceExhausted, reason), method)
            } else {
                codec.reset(id, .enhanceYourCalm)
            }
        }
    }
}
