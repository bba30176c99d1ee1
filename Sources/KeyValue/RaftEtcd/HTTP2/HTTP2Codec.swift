internal import NIOCore

/// The server's side of HTTP/2 (RFC 9113), for one connection: bytes in, events out, and back.
///
/// It keeps the rules of the protocol, and sends no more than the client allows. It has no socket and no clock, and
/// knows nothing of gRPC.
struct HTTP2Codec {
    typealias StreamID = UInt32

    struct Limits {
        /// How many streams may be open at the same time.
        var streams = 1024
        /// How much a client may send on one stream before it gets more room.
        var streamWindow = 65_535
        /// How much it may send beyond that: until it has read the settings, it assumes the protocol's default.
        var toleratedBytes = 0
        /// How many streams the client may cancel in a second.
        var resetsPerSecond = 2048
    }

    enum Event: Equatable {
        /// A request with its header fields.
        case request(StreamID, CallHeaders, isLast: Bool)
        /// A part of its body.
        case data(StreamID, ByteBuffer, isLast: Bool)
        /// The client has sent trailers, and nothing follows.
        case end(StreamID)
        /// The stream has ended before its response was complete.
        case closed(StreamID)
    }

    /// What happened to things that were sent.
    enum Notice: Equatable {
        /// A part of a body that asked for this notice is in the output.
        case left(StreamID)
        /// The whole response is in the output, and the stream has ended.
        case closed(StreamID)
    }

    /// A block of header fields that goes on in further frames.
    struct OpenBlock {
        let id: StreamID
        let isLast: Bool
        var bytes: ByteBuffer
        var frameCount = 0
    }

    private static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
    /// The default of the protocol, which is never changed for this side.
    static let maximumFrameBytes = 16_384
    static let maximumWindow = Int(Int32.max)
    private static let maximumContinuationCount = 5

    let limits: Limits

    // MARK: Receiving
    private var input = ByteBuffer()
    private var hasPreface = false
    private var hasSettings = false
    private var hasFailed = false
    private var reader = RequestHeadReader()
    private var openBlock: OpenBlock?
    /// How much the client may still send on the connection.
    var inboundWindow = 65_535
    private(set) var lastStream: StreamID = 0
    /// The last stream that is served, once this side has asked the client to leave.
    var finalStream: StreamID?
    /// Streams that this side has ended early. The client may not know yet, so its frames are no errors.
    private var recentlyReset = CircularBuffer<StreamID>()

    private var resets: RateLimit
    /// Requests that break a rule, but leave the connection usable.
    private var streamErrors = RateLimit(200, in: .seconds(30))
    /// Go's clients send a ping with every window of data that they receive, to measure the bandwidth: thousands a
    /// second in a fast network.
    private var controlFrames = RateLimit(1000, in: .milliseconds(50))
    /// Each change concerns all streams. Go's clients change it a few times, as they get to know the network.
    private var windowChanges = RateLimit(100, in: .seconds(1))
    /// The number of DATA frames in a row that had no data, and its limit.
    private var emptyFrameCount = 0
    static let maximumEmptyFrameCount = 1000

    // MARK: Sending
    var streams: [StreamID: HTTP2StreamState] = [:]
    var encoder = HeaderEncoder()
    var output = ByteBuffer()
    /// The size of the last output.
    var expectedOutputBytes = 0
    /// The part of the output that may wait a little.
    var patientBytes = 0
    var notices: [Notice] = []
    /// Streams whose data can be sent as soon as there is room, in the order of their turns.
    var waiting = CircularBuffer<StreamID>()
    /// Bytes of bodies that wait for the client.
    var queuedBytes = 0
    /// Whether any of them have left since ``takeProgress()``.
    var hasSent = false
    /// Whether the socket takes more.
    var isWritable = true { didSet { if isWritable { blockedFrameCount = 0 } } }
    /// How many frames were written although the socket is full, because they must not wait.
    var blockedFrameCount = 0
    /// What the client allows.
    var outboundWindow = 65_535
    var initialWindow = 65_535
    var maximumOutboundFrame = 16_384

    init(_ limits: Limits) {
        self.limits = limits
        resets = RateLimit(limits.resetsPerSecond, in: .seconds(1))
        writeSettings()
    }

    mutating func receive(_ bytes: ByteBuffer) {
        guard !hasFailed else { return }
        if input.readableBytes == 0 {
            input = bytes
        } else {
            // At most one incomplete frame is kept.
            if input.readerIndex > 0 { input.discardReadBytes() }
            var bytes = bytes
            input.writeBuffer(&bytes)
        }
    }

    /// Returns the next event of the received bytes; nil if there is none until more arrive.
    ///
    /// An error ends the connection: the client was told, and nothing more is read.
    mutating func next(at now: NIODeadline) throws(HTTP2Fault) -> Event? {
        guard !hasFailed else { return nil }
        do throws(HTTP2Fault) {
            guard try readPreface() else { return nil }
            while let head = try nextHead() {
                guard let payload = input.readSlice(length: head.length) else { return nil }
                guard blockedFrameCount <= 10_000 else { throw .enhanceYourCalm }
                if let event = try read(head, payload, now) { return event }
            }
        } catch {
            hasFailed = true
            input = ByteBuffer()
            goAway(error)
            throw error
        }
        if input.readableBytes == 0 { input = ByteBuffer() }
        return nil
    }

    private mutating func readPreface() throws(HTTP2Fault) -> Bool {
        guard !hasPreface else { return true }
        let begin = input.readableBytesView.prefix(Self.preface.count)
        guard begin.elementsEqual(Self.preface.prefix(begin.count)) else { throw .protocolError }
        guard begin.count == Self.preface.count else { return false }
        input.moveReaderIndex(forwardBy: begin.count)
        hasPreface = true
        return true
    }

    private struct FrameHead {
        let length: Int
        let type: UInt8
        let flags: UInt8
        let id: StreamID
        var isLast: Bool { flags & 1 != 0 }
        var isAcknowledgement: Bool { flags & 1 != 0 }
        var endsFields: Bool { flags & 4 != 0 }
        var isPadded: Bool { flags & 8 != 0 }
        var hasPriority: Bool { flags & 32 != 0 }
    }

    /// Takes the head of the next frame if the frame is complete.
    private mutating func nextHead() throws(HTTP2Fault) -> FrameHead? {
        let start = input.readerIndex
        guard let first = input.getInteger(at: start, as: UInt32.self) else { return nil }
        let length = Int(first >> 8)
        guard length <= Self.maximumFrameBytes else { throw .frameSize }
        guard input.readableBytes >= 9 + length, let flags = input.getInteger(at: start + 4, as: UInt8.self),
            let id = input.getInteger(at: start + 5, as: UInt32.self)
        else { return nil }
        input.moveReaderIndex(forwardBy: 9)
        return FrameHead(length: length, type: UInt8(first & 0xFF), flags: flags, id: id & 0x7FFF_FFFF)
    }

    private mutating func read(
        _ head: FrameHead, _ payload: ByteBuffer, _ now: NIODeadline
    ) throws(HTTP2Fault) -> Event? {
        if openBlock != nil, head.type != 9 { throw .protocolError }
        guard hasSettings || head.type == 4 && !head.isAcknowledgement else { throw .protocolError }
        switch head.type {
        case 0: return try readData(head, payload, now)
        case 1: return try readHeaders(head, payload, now)
        case 2:
            guard head.id != 0 else { throw .protocolError }
            guard head.length == 5 else { throw .frameSize }
            // Priorities are no longer in use.
            try countControlFrame(now)
        case 3: return try readReset(head, now)
        case 4: try readSettings(head, payload, now)
        case 5: throw .protocolError
        case 6:
            guard head.id == 0 else { throw .protocolError }
            guard head.length == 8 else { throw .frameSize }
            try countControlFrame(now)
            if !head.isAcknowledgement { acknowledgePing(payload) }
        case 7:
            guard head.id == 0 else { throw .protocolError }
            guard head.length >= 8 else { throw .frameSize }
            try countControlFrame(now)
        case 8: return try readWindowUpdate(head, payload, now)
        case 9: return try readContinuation(head, payload, now)
        default: try countControlFrame(now)
        }
        return nil
    }

    private mutating func countControlFrame(_ now: NIODeadline) throws(HTTP2Fault) {
        guard controlFrames.allows(at: now) else { throw .enhanceYourCalm }
    }

    // MARK: Requests

    private func withoutPadding(_ head: FrameHead, _ payload: ByteBuffer) throws(HTTP2Fault) -> ByteBuffer {
        guard head.isPadded else { return payload }
        var payload = payload
        guard let size = payload.readInteger(as: UInt8.self) else { throw .frameSize }
        guard Int(size) <= payload.readableBytes,
            let rest = payload.readSlice(length: payload.readableBytes - Int(size))
        else { throw .protocolError }
        return rest
    }

    private mutating func readHeaders(
        _ head: FrameHead, _ payload: ByteBuffer, _ now: NIODeadline
    ) throws(HTTP2Fault) -> Event? {
        guard head.id % 2 == 1 else { throw .protocolError }
        var block = try withoutPadding(head, payload)
        if head.hasPriority {
            guard block.readableBytes >= 5 else { throw .frameSize }
            block.moveReaderIndex(forwardBy: 5)
        }
        guard head.endsFields else {
            openBlock = OpenBlock(id: head.id, isLast: head.isLast, bytes: block)
            return nil
        }
        return try readFields(head.id, isLast: head.isLast, block, now)
    }

    private mutating func readContinuation(
        _ head: FrameHead, _ payload: ByteBuffer, _ now: NIODeadline
    ) throws(HTTP2Fault) -> Event? {
        guard var block = openBlock, block.id == head.id else { throw .protocolError }
        openBlock = nil
        block.frameCount += 1
        var payload = payload
        block.bytes.writeBuffer(&payload)
        // A block is never larger than its fields together.
        guard block.frameCount <= Self.maximumContinuationCount,
            block.bytes.readableBytes <= RequestHeadReader.maximumListSize
        else { throw .enhanceYourCalm }
        guard head.endsFields else {
            openBlock = block
            return nil
        }
        return try readFields(block.id, isLast: block.isLast, block.bytes, now)
    }

    private mutating func readFields(
        _ id: StreamID, isLast: Bool, _ block: ByteBuffer, _ now: NIODeadline
    ) throws(HTTP2Fault) -> Event? {
        emptyFrameCount = 0
        let isOpen = id <= lastStream && streams[id] != nil
        let fields: Result<RequestHead, HTTP2Fault> = block.withUnsafeReadableBytes { bytes in
            do throws(HTTP2Fault) {
                return .success(try reader.read(bytes, isTrailer: isOpen))
            } catch {
                return .failure(error)
            }
        }
        let head = try fields.get()
        if isOpen {
            guard streams[id]?.isInputOpen == true else { return try fail(id, .streamClosed, now) }
            guard isLast, head.isValid else { return try fail(id, .protocolError, now) }
            return streams[id]?.endInput() == true ? .end(id) : try fail(id, .protocolError, now)
        }
        guard id > lastStream else { return try ignore(id) }
        lastStream = id
        // The client repeats it on another connection.
        if finalStream != nil { return nil }
        guard streams.count < limits.streams else {
            guard resets.allows(at: now) else { throw .enhanceYourCalm }
            writeReset(id, .refusedStream)
            return nil
        }
        guard head.isValid, !isLast || (head.contentLength ?? 0) == 0 else {
            _ = try fail(id, .protocolError, now)
            return nil
        }
        streams[id] = HTTP2StreamState(
            inboundWindow: limits.streamWindow, outboundWindow: initialWindow, isInputOpen: !isLast,
            missingBytes: head.contentLength)
        return .request(id, head.headers, isLast: isLast)
    }

    private mutating func readData(
        _ head: FrameHead, _ payload: ByteBuffer, _ now: NIODeadline
    ) throws(HTTP2Fault) -> Event? {
        guard head.id != 0 else { throw .protocolError }
        guard head.length <= inboundWindow else { throw .flowControl }
        inboundWindow -= head.length
        let bytes = try withoutPadding(head, payload)
        // Some clients send empty frames between others. Only a flood of them is work without any progress.
        emptyFrameCount = bytes.readableBytes == 0 && !head.isLast ? emptyFrameCount + 1 : 0
        guard emptyFrameCount <= Self.maximumEmptyFrameCount else { throw .enhanceYourCalm }
        guard let place = streams.index(forKey: head.id) else { return try ignore(head.id) }
        if let fault = streams.values[place].receive(
            bytes.readableBytes, padded: head.length, isLast: head.isLast, tolerating: limits.toleratedBytes)
        {
            return try fail(head.id, fault, now)
        }
        return .data(head.id, bytes, isLast: head.isLast)
    }

    /// Accepts a frame for a stream that has ended, if the client could not know that.
    private func ignore(_ id: StreamID) throws(HTTP2Fault) -> Event? {
        guard id <= lastStream else { throw .protocolError }
        if let finalStream, id > finalStream { return nil }
        guard recentlyReset.contains(id) else { throw .streamClosed }
        return nil
    }

    /// Ends a stream whose client has broken a rule.
    private mutating func fail(
        _ id: StreamID, _ fault: HTTP2Fault, _ now: NIODeadline
    ) throws(HTTP2Fault) -> Event? {
        guard streamErrors.allows(at: now) else { throw .enhanceYourCalm }
        let wasOpen = remove(id) != nil
        writeReset(id, fault)
        return wasOpen ? .closed(id) : nil
    }

    private mutating func readReset(_ head: FrameHead, _ now: NIODeadline) throws(HTTP2Fault) -> Event? {
        guard head.id != 0, head.id <= lastStream else { throw .protocolError }
        guard head.length == 4 else { throw .frameSize }
        guard resets.allows(at: now) else { throw .enhanceYourCalm }
        return remove(head.id) != nil ? .closed(head.id) : nil
    }

    /// Tells the client to end a stream, and remembers that.
    mutating func writeReset(_ id: StreamID, _ fault: HTTP2Fault) {
        write(frame: 3, id, fault.rawValue)
        recentlyReset.append(id)
        if recentlyReset.count > min(limits.streams, 1024) { recentlyReset.removeFirst() }
    }

    // MARK: What the client allows

    private mutating func readSettings(
        _ head: FrameHead, _ payload: ByteBuffer, _ now: NIODeadline
    ) throws(HTTP2Fault) {
        guard head.id == 0 else { throw .protocolError }
        guard head.length % 6 == 0, !head.isAcknowledgement || head.length == 0 else { throw .frameSize }
        try countControlFrame(now)
        guard !head.isAcknowledgement else { return }
        hasSettings = true
        var payload = payload
        var window = initialWindow
        while let name = payload.readInteger(as: UInt16.self), let value = payload.readInteger(as: UInt32.self) {
            switch name {
            case 1: encoder.limitTable(to: Int(value))
            case 2: guard value <= 1 else { throw .protocolError }
            case 4:
                guard value <= Self.maximumWindow else { throw .flowControl }
                window = Int(value)
            case 5:
                guard 16_384...16_777_215 ~= value else { throw .protocolError }
                maximumOutboundFrame = Int(value)
            default: break
            }
        }
        if window != initialWindow {
            guard windowChanges.allows(at: now) else { throw .enhanceYourCalm }
            try changeInitialWindow(to: window)
        }
        acknowledgeSettings()
    }

    private mutating func readWindowUpdate(
        _ head: FrameHead, _ payload: ByteBuffer, _ now: NIODeadline
    ) throws(HTTP2Fault) -> Event? {
        guard head.length == 4, let value = payload.getInteger(at: payload.readerIndex, as: UInt32.self) else {
            throw .frameSize
        }
        let size = Int(value & 0x7FFF_FFFF)
        guard head.id != 0 else {
            guard size > 0 else { throw .protocolError }
            outboundWindow += size
            guard outboundWindow <= Self.maximumWindow else { throw .flowControl }
            return nil
        }
        guard head.id <= lastStream else { throw .protocolError }
        guard let place = streams.index(forKey: head.id) else { return nil }
        guard size > 0 else { return try fail(head.id, .protocolError, now) }
        streams.values[place].outboundWindow += size
        guard streams.values[place].outboundWindow <= Self.maximumWindow else {
            return try fail(head.id, .flowControl, now)
        }
        awaken(head.id)
        return nil
    }

    // MARK: Progress

    // What the connection needs to know to limit the memory of its streams.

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
