internal import DequeModule
internal import NIOCore

/// One stream, as the protocol sees it.
struct HTTP2StreamState {
    enum Part {
        case fields(ResponseFields, isLast: Bool)
        /// - Parameter sentCount: how many of the bytes have left.
        case data([UInt8], sentCount: Int, isLast: Bool, isNoted: Bool)
    }

    /// How much the client may still send.
    var inboundWindow: Int
    /// How much it may still get. Negative if the client has reduced it.
    var outboundWindow: Int
    /// Whether the client may send more of its request.
    var isInputOpen: Bool
    /// What is missing of the size that the client has given.
    var missingBytes: Int?
    /// The rest of the response, if it has to wait. It begins with data.
    var queue: Deque<Part> = []
    /// The bytes of data in the queue, and whether some have left since ``HTTP2Codec/takeProgress()``.
    var queuedBytes = 0
    var hasSent = false
    /// Whether the stream waits for its turn.
    var isWaiting = false

    /// Counts a part of the request. Returns the rule that it breaks, if any.
    mutating func receive(_ count: Int, padded size: Int, isLast: Bool, tolerating excess: Int) -> HTTP2Fault? {
        guard isInputOpen else { return .streamClosed }
        guard size <= inboundWindow + excess else { return .flowControl }
        inboundWindow -= size
        guard count <= missingBytes ?? count else { return .protocolError }
        missingBytes? -= count
        return isLast && !endInput() ? .protocolError : nil
    }

    /// Notes that the request is complete. Returns false if it is shorter than the client has said.
    mutating func endInput() -> Bool {
        guard missingBytes ?? 0 == 0 else { return false }
        isInputOpen = false
        return true
    }
}

extension HTTP2Codec {
    /// More does not wait for a flush, because only the socket can tell whether there is room.
    private static let maximumOutputBytes = 128 << 10
    /// Data waits in pieces of this size, so that its memory is released as the client reads it.
    private static let pieceBytes = 256 << 10

    /// Whether the stream can still be answered.
    func isOpen(_ id: StreamID) -> Bool { streams[id] != nil }

    /// Writes header fields, or the trailers that end a response.
    mutating func write(_ fields: ResponseFields, on id: StreamID, isLast: Bool) {
        guard let place = streams.index(forKey: id) else { return }
        guard streams.values[place].queue.isEmpty else {
            streams.values[place].queue.append(.fields(fields, isLast: isLast))
            return
        }
        put(fields, id, isLast: isLast)
        if isLast { endOutput(id) }
    }

    /// Writes a part of a body.
    ///
    /// - Parameters:
    ///   - isMessage: whether it is a message of gRPC, which begins with its length.
    ///   - isNoted: whether there must be a ``Notice`` when it has left.
    mutating func write(
        _ bytes: [UInt8], isMessage: Bool, on id: StreamID, isLast: Bool = false, isNoted: Bool = false
    ) {
        guard let place = streams.index(forKey: id) else { return }
        let size = bytes.count + (isMessage ? 5 : 0)
        guard canSend(size, on: streams.values[place]) else {
            queuedBytes += size
            streams.values[place].queuedBytes += size
            var start = 0
            repeat {
                let end = min(start + Self.pieceBytes, bytes.count)
                let piece = (isMessage && start == 0 ? Self.head(of: bytes) : []) + bytes[start..<end]
                let isEnd = end == bytes.count
                streams.values[place].queue.append(
                    .data(piece, sentCount: 0, isLast: isLast && isEnd, isNoted: isNoted && isEnd))
                start = end
            } while start < bytes.count
            return awaken(id)
        }
        outboundWindow -= size
        streams.values[place].outboundWindow -= size
        putHead(size, type: 0, flags: isLast ? 1 : 0, id)
        if isMessage { output.writeMultipleIntegers(0 as UInt8, UInt32(truncatingIfNeeded: bytes.count)) }
        output.writeBytes(bytes)
        if isNoted { notices.append(.left(id)) }
        if isLast { endOutput(id) }
    }

    /// Writes the whole response of a successful call: header fields, one message and trailers.
    ///
    /// The bytes are those of three single writes, whose 17 accesses to the buffer were a sixth of the cost of a read.
    mutating func respond(_ message: [UInt8], on id: StreamID) {
        let size = message.count + 5
        guard let fields = encoder.shortestCall, let stream = streams[id], canSend(size, on: stream) else {
            write(.callHead, on: id, isLast: false)
            write(message, isMessage: true, on: id)
            return write(.callSuccess, on: id, isLast: true)
        }
        outboundWindow -= size
        reserveOutput(size)
        // Three heads of frames, and three bytes of fields.
        output.writeWithUnsafeMutableBytes(minimumWritableBytes: 3 * 9 + 3 + size) { room in
            var end = 0
            func put<Number: FixedWidthInteger & BitwiseCopyable>(_ number: Number) {
                room.storeBytes(of: number.bigEndian, toByteOffset: end, as: Number.self)
                end += MemoryLayout<Number>.size
            }
            func putFrame(_ size: Int, type: UInt8, flags: UInt8) {
                put(Self.head(size, type: type))
                put(flags)
                put(id)
            }
            putFrame(2, type: 1, flags: 4)
            put(fields.head)
            putFrame(size, type: 0, flags: 0)
            put(0 as UInt8)
            put(UInt32(truncatingIfNeeded: message.count))
            message.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: room[end...]).copyMemory(from: $0) }
            end += message.count
            putFrame(1, type: 1, flags: 5)
            put(fields.success)
            return end
        }
        endOutput(id)
    }

    /// Whether this much data may leave now, as one frame.
    private func canSend(_ size: Int, on stream: HTTP2StreamState) -> Bool {
        stream.queue.isEmpty && isWritable && output.readableBytes < Self.maximumOutputBytes
            && size <= max(0, min(maximumOutboundFrame, outboundWindow, stream.outboundWindow))
    }

    /// Returns what must be written to the socket now; nil if there is nothing.
    mutating func takeOutput() -> ByteBuffer? {
        fillOutput()
        guard output.readableBytes > 0 else { return nil }
        defer {
            expectedOutputBytes = min(output.readableBytes, 4096)
            output = ByteBuffer()
            patientBytes = 0
        }
        return output
    }

    /// Whether everything in the output may join what is written soon. Go's clients measure the network with pings all
    /// the time, and an answer that leaves alone costs as much as that to a call.
    var isPatient: Bool { output.readableBytes == patientBytes && queuedBytes == 0 }

    mutating func takeNotices() -> [Notice] {
        defer { notices = [] }
        return notices
    }

    private static func head(of message: [UInt8]) -> [UInt8] {
        let size = UInt32(truncatingIfNeeded: message.count)
        return [0] + [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: size >> $0) }
    }

    /// Moves what waits to the output, as far as there is room.
    private mutating func fillOutput() {
        while isWritable, output.readableBytes < Self.maximumOutputBytes, let id = waiting.popFirst() {
            guard let place = streams.index(forKey: id) else { continue }
            streams.values[place].isWaiting = false
            guard case .data(let bytes, let sentCount, let isLast, let isNoted)? = streams.values[place].queue.first
            else { continue }
            let rest = bytes.count - sentCount
            let size = min(rest, maximumOutboundFrame, streams.values[place].outboundWindow, outboundWindow)
            guard size > 0 || rest == 0 else {
                guard streams.values[place].outboundWindow > 0 else { continue }
                // The connection has no room, so no other stream has.
                streams.values[place].isWaiting = true
                return waiting.prepend(id)
            }
            let sent = max(0, size)
            queuedBytes -= sent
            streams.values[place].queuedBytes -= sent
            streams.values[place].hasSent = true
            hasSent = true
            outboundWindow -= sent
            streams.values[place].outboundWindow -= sent
            let isComplete = sent == rest
            putHead(sent, type: 0, flags: isLast && isComplete ? 1 : 0, id)
            output.writeBytes(bytes[sentCount..<sentCount + sent])
            guard isComplete else {
                streams.values[place].queue[0] = .data(
                    bytes, sentCount: sentCount + sent, isLast: isLast, isNoted: isNoted)
                awaken(id)
                continue
            }
            streams.values[place].queue.removeFirst()
            if isNoted { notices.append(.left(id)) }
            if isLast { endOutput(id) } else { putFields(id) }
        }
    }

    /// Writes the header fields that waited for the data before them.
    private mutating func putFields(_ id: StreamID) {
        while case .fields(let fields, let isLast)? = streams[id]?.queue.first {
            streams[id]?.queue.removeFirst()
            put(fields, id, isLast: isLast)
            if isLast { return endOutput(id) }
        }
        awaken(id)
    }

    /// Gives a stream a turn if it has something to send.
    mutating func awaken(_ id: StreamID) {
        guard let place = streams.index(forKey: id), !streams.values[place].isWaiting,
            !streams.values[place].queue.isEmpty
        else { return }
        streams.values[place].isWaiting = true
        waiting.append(id)
    }

    /// The response is complete. The client need not send the rest of its request.
    private mutating func endOutput(_ id: StreamID) {
        guard let stream = remove(id) else { return }
        if stream.isInputOpen { writeReset(id, .none) }
        notices.append(.closed(id))
    }

    /// Forgets a stream, and what waited for it. Returns nil if there was none.
    mutating func remove(_ id: StreamID) -> HTTP2StreamState? {
        guard let stream = streams.removeValue(forKey: id) else { return nil }
        queuedBytes -= stream.queuedBytes
        return stream
    }

    mutating func changeInitialWindow(to size: Int) throws(HTTP2Fault) {
        let difference = size - initialWindow
        initialWindow = size
        for id in streams.keys.sorted() {
            guard let place = streams.index(forKey: id) else { continue }
            streams.values[place].outboundWindow += difference
            guard streams.values[place].outboundWindow <= Self.maximumWindow else { throw .flowControl }
            awaken(id)
        }
    }

    // MARK: Frames

    /// The first four bytes of a frame.
    private static func head(_ size: Int, type: UInt8) -> UInt32 {
        UInt32(truncatingIfNeeded: size) << 8 | UInt32(type)
    }

    /// Growing step by step would copy the first answers several times.
    private mutating func reserveOutput(_ size: Int) {
        if output.capacity == 0 { output.reserveCapacity(max(expectedOutputBytes, size + 64)) }
    }

    private mutating func putHead(_ size: Int, type: UInt8, flags: UInt8, _ id: StreamID) {
        reserveOutput(size)
        output.writeMultipleIntegers(Self.head(size, type: type), flags, id)
    }

    private mutating func put(_ fields: ResponseFields, _ id: StreamID, isLast: Bool) {
        noteFrame()
        let start = output.writerIndex
        putHead(0, type: 1, flags: isLast ? 5 : 4, id)
        encoder.write(fields, into: &output)
        let size = output.writerIndex - start - 9
        if size > maximumOutboundFrame { return split(from: start, size, id, isLast: isLast) }
        output.setInteger(Self.head(size, type: 1), at: start)
    }

    /// Writes a block that is too large for one frame once more, as several.
    private mutating func split(from start: Int, _ size: Int, _ id: StreamID, isLast: Bool) {
        var block = output.getSlice(at: start + 9, length: size) ?? ByteBuffer()
        output.moveWriterIndex(to: start)
        var type: UInt8 = 1
        while block.readableBytes > 0 {
            let size = min(block.readableBytes, maximumOutboundFrame)
            let isComplete = size == block.readableBytes
            putHead(size, type: type, flags: (isComplete ? 4 : 0) | (type == 1 && isLast ? 1 : 0), id)
            if var part = block.readSlice(length: size) { output.writeBuffer(&part) }
            type = 9
        }
    }

    mutating func write(frame type: UInt8, _ id: StreamID, _ value: UInt32) {
        noteFrame()
        putHead(4, type: type, flags: 0, id)
        output.writeInteger(value)
    }

    /// Frames without data do not wait. A client that makes this side write many of them, and reads none, must not fill
    /// the memory.
    private mutating func noteFrame() { if !isWritable { blockedFrameCount += 1 } }

    mutating func writeSettings() {
        let settings: [(UInt16, Int)] = [
            (3, limits.streams), (4, limits.streamWindow), (6, RequestHeadReader.maximumListSize),
        ]
        putHead(6 * settings.count, type: 4, flags: 0, 0)
        for (name, value) in settings {
            output.writeInteger(name)
            output.writeInteger(UInt32(clamping: value))
        }
    }

    mutating func acknowledgeSettings() {
        noteFrame()
        putHead(0, type: 4, flags: 1, 0)
        patientBytes += 9
    }

    mutating func acknowledgePing(_ data: ByteBuffer) {
        noteFrame()
        var data = data
        putHead(8, type: 6, flags: 1, 0)
        output.writeBuffer(&data)
        patientBytes += 17
    }

    mutating func ping() {
        noteFrame()
        putHead(8, type: 6, flags: 0, 0)
        output.writeInteger(0, as: UInt64.self)
    }

    /// Tells the client to leave. It may repeat all requests after the last one that was looked at.
    mutating func goAway(_ fault: HTTP2Fault) {
        if finalStream == nil { finalStream = lastStream }
        putHead(8, type: 7, flags: 0, 0)
        output.writeInteger(finalStream ?? 0)
        output.writeInteger(fault.rawValue)
    }

    /// Asks the client to open no more streams here. Those on their way are still served (RFC 9113 §6.8).
    mutating func announceEnd() {
        guard finalStream == nil else { return }
        putHead(8, type: 7, flags: 0, 0)
        output.writeInteger(Int32.max)
        output.writeInteger(HTTP2Fault.none.rawValue)
    }

    /// Lets the client send more, on the connection or on one stream.
    mutating func widen(_ id: StreamID = 0, by size: Int) {
        guard size > 0 else { return }
        if id == 0 {
            inboundWindow += size
        } else {
            guard let place = streams.index(forKey: id), streams.values[place].isInputOpen else { return }
            streams.values[place].inboundWindow += size
        }
        write(frame: 8, id, UInt32(clamping: size))
    }
}
