internal import NIOCore

/// Sent up the pipeline when the handshake is complete. At the client, the server may still refuse the client's
/// certificate.
struct TLSEstablished: Sendable {
    let principal: Principal
    let applicationProtocol: ApplicationProtocol
    /// The earliest expiry in the other side's certificate chain, and in this side's, in seconds since 1970.
    let validUntil, ownValidUntil: Int64
}

/// The reason why a TLS connection failed.
struct TLSFailure: Error, CustomStringConvertible {
    let reason: String
    var rule = RefusalRule.tls
    /// Whether the connection was cut off, and neither side refused the other.
    var isCutOff = false
    /// Whether the other side has sent an alert.
    var isAlert = false
    var isRevocation = false
    var description: String { reason }
}

/// Encrypts and decrypts in a NIO pipeline: ciphertext below this handler, plaintext above it.
///
/// A flush encrypts everything written since the last one into a single buffer, so it costs one system call. The writer
/// limits how much that is.
final class TLSHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum Phase {
        case handshake
        case open
        /// One side has sent its close notification.
        case closed
        /// Another channel has taken over the session.
        case detached
    }

    private let session: TLSRecords
    private var phase: Phase
    private let deadline: TimeAmount
    private var timer: Scheduled<Void>?
    // No exclusivity checks at run time: only the channel's event loop uses these, and accesses never overlap.
    @exclusivity(unchecked) private var written: [ByteBuffer] = []
    @exclusivity(unchecked) private var promises: [EventLoopPromise<Void>] = []
    /// Removes the session from those that are checked again after a reload.
    private var withdraw: (() -> Void)?

    /// Completed when the handshake ends, before any plaintext is passed on.
    var handshake: EventLoopPromise<Void>?

    /// - Parameter isEstablished: whether the session completed its handshake on another channel.
    init(_ session: TLSRecords, deadline: TimeAmount, isEstablished: Bool = false) {
        self.session = session
        self.deadline = deadline
        phase = isEstablished ? .open : .handshake
    }

    /// Hands the session over to another channel. Called while the event `TLSEstablished` is handled; this channel
    /// never uses the session afterwards.
    func detach() -> TLSRecords {
        phase = .detached
        leave()
        return session
    }

    func handlerAdded(context: ChannelHandlerContext) {
        if context.channel.isActive { begin(context) }
    }

    func channelActive(context: ChannelHandlerContext) {
        begin(context)
        context.fireChannelActive()
    }

    private func begin(_ context: ChannelHandlerContext) {
        switch phase {
        case .handshake where timer == nil:
            let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
            timer = context.eventLoop.scheduleTask(in: deadline) {
                let (handler, context) = bound.value
                handler.fail(
                    context,
                    TLSFailure(
                        reason: "the TLS handshake took longer than \(handler.deadline.nanoseconds / 1_000_000) ms",
                        rule: .deadline))
            }
            step(context)
        case .open: announce(context)
        default: break
        }
    }

    private func announce(_ context: ChannelHandlerContext) {
        // A server outside the cluster has no identity to announce.
        guard let session = session as? TLSSession else { return readAll(context) }
        guard var principal = session.principal, let chosen = session.applicationProtocol else { return }
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        let eventLoop = context.eventLoop
        let enrolment = session.enrol { expulsion in
            eventLoop.execute {
                let (handler, context) = bound.value
                handler.expel(context, expulsion)
            }
        }
        switch enrolment {
        case .refused(let reason): return fail(context, TLSFailure(reason: reason, rule: .certificate))
        case .standing(let live, let withdraw):
            self.withdraw = withdraw
            principal.origin = CallerOrigin(live.verified, at: context.remoteAddress)
            context.fireUserInboundEventTriggered(
                TLSEstablished(
                    principal: principal, applicationProtocol: chosen, validUntil: live.validUntil,
                    ownValidUntil: session.ownValidUntil))
        }
        // Application data may have arrived with the last bytes of the handshake.
        if case .open = phase { readAll(context) }
    }

    private func step(_ context: ChannelHandlerContext) {
        let result = session.handshake()
        // This also sends alerts, which tell the other side the reason.
        flushOutput(context)
        switch result {
        case .needsInput: break
        case .done:
            timer?.cancel()
            phase = .open
            handshake.take()?.succeed()
            announce(context)
        case .failed(let refusal):
            fail(
                context,
                TLSFailure(
                    reason: refusal.reason, rule: refusal.rule, isAlert: refusal.isAlert,
                    isRevocation: refusal.isRevocation))
        }
    }

    private func fail(_ context: ChannelHandlerContext, _ failure: TLSFailure) {
        guard phase != .closed, phase != .detached else { return }
        phase = .closed
        timer?.cancel()
        leave()
        flushOutput(context)
        handshake.take()?.fail(failure)
        context.fireErrorCaught(failure)
        context.close(promise: nil)
    }

    /// Ends the connection because the other side's certificate is no longer accepted.
    private func expel(_ context: ChannelHandlerContext, _ expulsion: Expulsion) {
        guard !expulsion.isSudden else { return fail(context, TLSFailure(reason: expulsion.reason)) }
        guard phase == .open else { return }
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        timer = context.eventLoop.scheduleTask(in: .milliseconds(Expulsion.grace)) {
            let (handler, context) = bound.value
            handler.fail(context, TLSFailure(reason: expulsion.reason))
        }
        context.fireUserInboundEventTriggered(expulsion)
    }

    private func leave() {
        withdraw?()
        withdraw = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard phase == .handshake || phase == .open else { return }
        session.feed(unwrapInboundIn(data))
        if phase == .handshake { step(context) } else { readAll(context) }
    }

    private func readAll(_ context: ChannelHandlerContext) {
        while phase == .open {
            // One socket read is at most a few hundred KiB, so its plaintext fits into one buffer.
            var plain = context.channel.allocator.buffer(capacity: max(session.pendingInput, 512))
            let result = session.read(into: &plain)
            if plain.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(plain)) }
            switch result {
            case .bytes: continue
            case .allBytes, .needsInput: return flushOutput(context)
            case .closeNotify:
                guard phase == .open else { return }
                phase = .closed
                session.shutdown()
                flushOutput(context)
                context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
                return context.close(promise: nil)
            case .failed(let refusal):
                return fail(
                    context,
                    TLSFailure(reason: refusal.reason, isAlert: refusal.isAlert, isRevocation: refusal.isRevocation))
            }
        }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        written.append(unwrapOutboundIn(data))
        if let promise { promises.append(promise) }
    }

    func flush(context: ChannelHandlerContext) {
        guard phase == .open else { return dropWritten() }
        for buffer in written {
            guard buffer.withUnsafeReadableBytes({ session.write($0) }) else {
                dropWritten()
                return fail(context, TLSFailure(reason: "cannot encrypt a record"))
            }
        }
        written.removeAll(keepingCapacity: true)
        let promises = self.promises
        self.promises = []
        flushOutput(context)
        for promise in promises { promise.succeed(()) }
    }

    private func dropWritten() {
        written = []
        for promise in promises { promise.fail(ChannelError.ioOnClosedChannel) }
        promises = []
    }

    private func flushOutput(_ context: ChannelHandlerContext) {
        guard phase != .detached, session.hasOutput else { return }
        context.writeAndFlush(wrapOutboundOut(session.takeOutput()), promise: nil)
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        if phase == .open {
            session.shutdown()
            flushOutput(context)
        }
        // A detached session belongs to another channel.
        if phase != .detached { phase = .closed }
        timer?.cancel()
        dropWritten()
        context.close(mode: mode, promise: promise)
    }

    func channelInactive(context: ChannelHandlerContext) {
        timer?.cancel()
        leave()
        dropWritten()
        switch phase {
        case .handshake:
            fail(
                context,
                TLSFailure(
                    reason: "the connection was closed during the TLS handshake", rule: .abandoned, isCutOff: true))
        case .open:
            fail(context, TLSFailure(reason: "the connection was cut off without a TLS close_notify", isCutOff: true))
        case .closed, .detached: break
        }
        context.fireChannelInactive()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        handshake.take()?.fail(ChannelError.ioOnClosedChannel)
        timer?.cancel()
        leave()
    }
}
