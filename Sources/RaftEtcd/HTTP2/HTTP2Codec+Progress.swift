/// What the connection needs to know to limit the memory of its streams.
extension HTTP2Codec {
    /// A stream with bytes that wait for the client.
    struct Backlog {
        let id: StreamID
        let byteCount: Int
        /// Whether some of its bytes have left since the last report.
        let hasSent: Bool
        /// Whether the client allows more bytes on this stream.
        let hasWindow: Bool
    }

    /// Returns the streams with waiting bytes, and whether any waiting bytes have left since the last call.
    mutating func takeProgress() -> (backlogs: [Backlog], hasSent: Bool) {
        defer { hasSent = false }
        guard queuedBytes > 0 else { return ([], hasSent) }
        let backlogs = streams.compactMap { id, stream in
            stream.queuedBytes == 0
                ? nil
                : Backlog(
                    id: id, byteCount: stream.queuedBytes, hasSent: stream.hasSent, hasWindow: stream.outboundWindow > 0
                )
        }
        for backlog in backlogs { streams[backlog.id]?.hasSent = false }
        return (backlogs, hasSent)
    }

    /// Returns how much the client may still send on a stream, and what is missing of the size that it has given. Nil
    /// if it sends nothing more.
    func input(of id: StreamID) -> (window: Int, missingBytes: Int?)? {
        guard let stream = streams[id], stream.isInputOpen else { return nil }
        return (stream.inboundWindow, stream.missingBytes)
    }

    /// Ends a stream, and drops what waits for it.
    mutating func reset(_ id: StreamID, _ fault: HTTP2Fault) {
        guard remove(id) != nil else { return }
        writeReset(id, fault)
        notices.append(.closed(id))
    }
}
