extension HostWire {
    /// One connection. Its messages stay in order when it moves to a new socket; Protos/services/host.proto describes how.
    package final class Session: RPCStreamHandler, @unchecked Sendable {
        // @unchecked: belongs to the wire's loop.

        final class Lane {
            var stream: RPCStream?
            /// The stream on the new socket. Its messages are held until the other host has finished `stream`; the
            /// stream's credit limits them.
            fileprivate var next: RPCStream?
            fileprivate var held: [[UInt8]] = []
            fileprivate var isFinished = false
        }

        var listener: (any Listener)?
        let light = Lane()
        let bulk = Lane()
        var dialled: RPCConnection?
        weak var accepted: Connection?
        /// The connection that the other host has announced, until it has opened both streams there.
        weak var successor: Connection?

        var isMoving: Bool { light.next != nil || bulk.next != nil }

        /// Whether so many replies wait that this host must take no forwarded writes from the other one.
        package var isBacklogged: Bool { bulk.stream?.isBacklogged ?? false }

        package func send(_ bytes: [UInt8], isBulk: Bool) {
            let lane = isBulk ? bulk : light
            guard let stream = (dialled == nil ? nil : lane.next) ?? lane.stream else { return }
            // The host that has accepted the connection sends only replies.
            let isSent = isBulk && dialled == nil ? stream.sendReply(bytes) : stream.send(bytes)
            guard !isSent, !stream.isEnded else { return }
            stream.end(
                RPCStatus(.resourceExhausted, "\(bytes.count) bytes could not be sent: the host reads too slowly"))
        }

        /// The listener hears nothing more.
        package func close(_ reason: String) {
            (listener, successor) = (nil, nil)
            for lane in [light, bulk] {
                // Also releases the connection, and drops what is not written yet.
                for stream in [lane.stream.take(), lane.next.take()] { stream?.outbox.post(.close(reason)) }
                lane.held = []
            }
            dialled = nil
        }

        private func lane(of stream: RPCStream) -> Lane { stream.method.id == HostMethods.bulk.id ? bulk : light }

        // MARK: Moving

        /// The connection that this host has dialled has a new socket.
        func moved() {
            for (lane, method) in [(light, HostMethods.light), (bulk, HostMethods.bulk)] {
                lane.next = dialled?.open(method, self)
                lane.stream?.finish()
            }
        }

        /// Takes a stream that the other host has opened on ``successor``.
        func adopt(_ stream: RPCStream) -> Bool {
            let lane = lane(of: stream)
            guard lane.next == nil else { return false }
            lane.next = stream
            if lane === bulk { (accepted, successor) = (successor, nil) }
            if lane.isFinished { advance(lane) }
            return true
        }

        private func advance(_ lane: Lane) {
            guard let next = lane.next.take() else { return }
            if dialled == nil { lane.stream?.finish() }
            let held = lane.held
            (lane.stream, lane.held, lane.isFinished) = (next, [], false)
            for message in held { streamReceived(message, on: next) }
        }

        // MARK: From the streams

        package func streamReceived(_ message: [UInt8], on stream: RPCStream) {
            let lane = lane(of: stream)
            guard stream !== lane.next else { return lane.held.append(message) }
            stream.consumed(message.count)
            listener?.received(message, isBulk: lane === bulk)
        }

        package func streamFinished(_ stream: RPCStream) {
            let lane = lane(of: stream)
            guard stream === lane.stream, lane.next != nil || successor != nil else { return end(nil) }
            lane.isFinished = true
            advance(lane)
        }

        package func streamEnded(_ status: RPCStatus?, on stream: RPCStream) {
            let lane = lane(of: stream)
            if status == nil, stream === lane.stream, lane.next != nil { return advance(lane) }
            // If the end of a former stream is lost, the host that has dialled ends the session.
            if stream === lane.stream || stream === lane.next { end(status) }
        }

        private func end(_ status: RPCStatus?) {
            let (listener, isBroken) = (listener, accepted?.isBroken == true)
            var reason = status?.message ?? "the host has ended the connection"
            if status?.code == .unimplemented { reason = "it runs a single node, and no host of many groups" }
            close(reason)
            listener?.ended(reason, isBroken: isBroken)
        }
    }
}
