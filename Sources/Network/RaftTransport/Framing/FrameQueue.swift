internal import DequeModule
internal import NIOCore

/// The frames queued for sending on one connection, in the order in which to send them.
///
/// Urgent frames come first. Then come small messages in order, interleaved with parts of large messages, one part at a
/// time from each stream in rotation. So a heartbeat only waits for bytes that were already handed to the socket, and a
/// small answer never waits for a whole large one.
///
/// The receiver keeps the parts of each message until it is complete, and limits their total. So only a few messages are
/// sent in parts at the same time; the others wait in order.
struct FrameQueue {
    /// A frame to send; a large one is split into parts.
    struct Item {
        var type: FrameType
        var flags: FrameFlags = []
        var stream: UInt32
        var head = MessagePrefix.none
        var body: [UInt8] = []
        var sent = 0
        /// Whether none of its bytes have been sent yet.
        var isUntouched = true
        /// Sent only after this many bytes of small frames in total, because earlier frames of its own stream may be
        /// among them.
        var afterSmall: UInt64 = 0
        /// Whether it counts in ``FrameQueue/begunBytes``.
        var isBegun = false
    }

    /// The maximum size of a message that is sent in one piece.
    private static let smallBytes = 16_384
    private static let chunkBytes = 65_536
    /// A quarter of what receivers accept by default: ``TransportLimits/maximumPartialBytes``.
    private static let maximumBegunBytes = 4 << 20

    private var urgent = ByteBuffer()
    private var small: Deque<ByteBuffer> = []
    private var large: [UInt32: Deque<Item>] = [:]
    private var ring: Deque<UInt32> = []
    /// The streams whose next message needs several frames, and may not begin yet.
    private var unbegun: Deque<UInt32> = []
    /// The size of the messages that are being sent in parts.
    private var begunBytes = 0
    private(set) var byteCount = 0
    /// The size of the last batch taken, as an estimate for the next one.
    private var lastTaken = 0
    /// The total bytes of small frames ever added and ever taken. They show which frames have been sent.
    private(set) var smallAdded: UInt64 = 0
    private(set) var smallTaken: UInt64 = 0

    var isEmpty: Bool { byteCount == 0 }
    /// An upper bound for the memory in use: a message is kept whole until its last part is sent.
    var heldBytes: Int { byteCount + begunBytes }
    /// The size of the large responses that are not sent completely.
    var largeResponseBytes: Int { large.values.joined().reduce(0) { $0 + ($1.type == .response ? $1.body.count : 0) } }
    var urgentBytes: Int { urgent.readableBytes }

    /// Adds a frame that overtakes everything.
    mutating func addUrgent(_ item: Item) {
        let before = urgent.readableBytes
        Self.write(item, to: &urgent)
        byteCount += urgent.readableBytes - before
    }

    /// Adds a frame after all others of its stream.
    mutating func add(_ item: Item) {
        let size = FrameHeader.size + item.head.count + item.body.count
        byteCount += size
        let followsLarge = !large.isEmpty && large[item.stream] != nil
        if followsLarge || Self.isLarge(item.body.count) {
            var item = item
            item.afterSmall = smallAdded
            large[item.stream, default: []].append(item)
            if !followsLarge { schedule(item.stream) }
        } else {
            smallAdded += UInt64(size)
            // Read only its size: a second reference to the chunk would make each write copy it.
            if let filled = small.last?.readableBytes, filled + size <= Self.chunkBytes {
                Self.write(item, to: &small[small.count - 1])
            } else {
                var chunk = ByteBuffer()
                chunk.reserveCapacity(small.isEmpty ? min(max(size, lastTaken), Self.chunkBytes) : Self.chunkBytes)
                Self.write(item, to: &chunk)
                small.append(chunk)
            }
        }
    }

    /// Gives a stream its turn, now or when its next message may begin.
    private mutating func schedule(_ stream: UInt32) {
        guard let item = large[stream]?.first else { return }
        guard !item.isBegun, item.head.count + item.body.count > FrameHeader.maximumPayload else {
            return ring.append(stream)
        }
        unbegun.append(stream)
        beginWaiting()
    }

    private mutating func beginWaiting() {
        while let stream = unbegun.first, let size = large[stream]?.first?.body.count,
            begunBytes == 0 || begunBytes + size <= Self.maximumBegunBytes
        {
            large[stream]?[0].isBegun = true
            begunBytes += size
            ring.append(unbegun.removeFirst())
        }
    }

    private static func write(_ item: Item, to buffer: inout ByteBuffer) {
        let header = FrameHeader(
            length: item.head.count + item.body.count, type: item.type, flags: item.flags, stream: item.stream)
        // Write everything in one call: the buffer repeats its checks with each write.
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: FrameHeader.size + header.length) { room in
            let start = room.baseAddress!
            header.store(at: start)
            item.head.store(at: start + FrameHeader.size)
            item.body.store(at: start + FrameHeader.size + item.head.count)
            return FrameHeader.size + header.length
        }
    }

    static func isLarge(_ byteCount: Int) -> Bool { byteCount > smallBytes }

    /// Whether no part of the stream's large message has been sent yet.
    func isUntouched(_ stream: UInt32) -> Bool { large[stream]?.first?.isUntouched ?? false }

    /// Discards the unsent large messages of a stream.
    mutating func drop(_ stream: UInt32) {
        guard !large.isEmpty, let items = large.removeValue(forKey: stream) else { return }
        for item in items {
            let left = item.head.count + item.body.count - item.sent + (item.isUntouched ? FrameHeader.size : 0)
            byteCount -= left
            if item.isBegun { begunBytes -= item.body.count }
        }
        if let place = ring.firstIndex(of: stream) {
            ring.remove(at: place)
        } else if let place = unbegun.firstIndex(of: stream) {
            unbegun.remove(at: place)
        }
        beginWaiting()
    }

    /// Returns the next bytes to write, about `maximumBytes`; nil when the queue is empty.
    mutating func take(maximumBytes: Int) -> ByteBuffer? {
        guard byteCount > 0 else { return nil }
        var result = urgent
        urgent = ByteBuffer()
        var taken = result.readableBytes
        while let chunk = small.first, taken == 0 || taken + chunk.readableBytes <= maximumBytes {
            small.removeFirst()
            taken += chunk.readableBytes
            smallTaken += UInt64(chunk.readableBytes)
            if result.readableBytes == 0 { result = chunk } else { result.writeImmutableBuffer(chunk) }
        }
        byteCount -= taken
        lastTaken = taken
        // A buffer that grows with each part would copy the earlier ones.
        if !ring.isEmpty { result.reserveCapacity(min(taken + byteCount, maximumBytes + FrameHeader.maximumPayload)) }
        // Add at least one part, so that many small messages cannot block a large one forever.
        repeat {
            guard let turn = ring.firstIndex(where: { large[$0]?.first.map { $0.afterSmall <= smallTaken } ?? false })
            else { break }
            takePart(of: ring.remove(at: turn), into: &result)
        } while result.readableBytes < maximumBytes
        return result
    }

    private mutating func takePart(of stream: UInt32, into result: inout ByteBuffer) {
        guard var items = large.removeValue(forKey: stream), var item = items.popFirst() else { return }
        let head = item.isUntouched ? item.head.count : 0
        let bodySent = max(0, item.sent - item.head.count)
        let count = min(item.body.count - bodySent, FrameHeader.maximumPayload - head)
        FrameHeader(
            length: head + count, type: item.isUntouched ? item.type : .part, flags: item.isUntouched ? item.flags : [],
            stream: stream
        ).write(to: &result)
        if item.isUntouched {
            result.writeWithUnsafeMutableBytes(minimumWritableBytes: head) { room in
                if let start = room.baseAddress { item.head.store(at: start) }
                return head
            }
            byteCount -= FrameHeader.size
        }
        result.writeBytes(item.body[bodySent..<(bodySent + count)])
        byteCount -= head + count
        item.sent += head + count
        item.isUntouched = false
        if item.sent < item.head.count + item.body.count {
            items.prepend(item)
        } else if item.isBegun {
            begunBytes -= item.body.count
            beginWaiting()
        }
        if !items.isEmpty {
            large[stream] = items
            schedule(stream)
        }
    }
}
