import NIOCore
import Testing

@testable import RaftTransport

@Suite("The frame decoder")
struct FrameDecoderTests {
    /// Frames of all kinds and sizes, with their bytes.
    static func sample() -> (frames: [Frame], bytes: [UInt8]) {
        var buffer = ByteBuffer()
        var frames: [Frame] = []
        for (type, stream, count) in [
            (FrameType.settings, UInt32(0), 16), (.request, 1, 40), (.ping, 0, 8), (.message, .max, 0), (.part, 7, 300),
        ] {
            let payload = (0..<count).map { UInt8(truncatingIfNeeded: $0 + count) }
            let header = FrameHeader(length: count, type: type, stream: stream)
            header.write(to: &buffer)
            buffer.writeBytes(payload)
            frames.append(Frame(header: header, payload: ByteBuffer(bytes: payload)))
        }
        return (frames, Array(buffer.readableBytesView))
    }

    static func decode(_ pieces: [ArraySlice<UInt8>]) throws -> [Frame] {
        var decoder = FrameDecoder()
        var frames: [Frame] = []
        for piece in pieces {
            var buffer = ByteBuffer(bytes: piece)
            decoder.append(&buffer)
            while let frame = try decoder.next() { frames.append(frame) }
        }
        return frames
    }

    @Test("It finds the same frames wherever the bytes are split")
    func everySplit() throws {
        let (frames, bytes) = Self.sample()
        for split in 0...bytes.count {
            #expect(try Self.decode([bytes[..<split], bytes[split...]]) == frames, "split at \(split)")
        }
        #expect(try Self.decode(bytes.indices.map { bytes[$0...$0] }) == frames)
    }

    @Test("It returns nothing of a truncated frame", arguments: 1...16)
    func truncated(missing: Int) throws {
        let (frames, bytes) = Self.sample()
        #expect(try Self.decode([bytes[..<(bytes.count - missing)]]) == Array(frames.dropLast()))
    }

    @Test("It decodes a complete request or response exactly as the assembler would, and leaves all other frames to it")
    func wholeCalls() throws {
        let limits = TransportLimits()
        func items(_ bytes: some Collection<UInt8>, wholeCalls: Bool) throws -> [Incoming] {
            var (decoder, assembler) = (FrameDecoder(), MessageAssembler(limits: limits))
            var buffer = ByteBuffer(bytes: bytes)
            decoder.append(&buffer)
            var items: [Incoming] = []
            while true {
                if wholeCalls, let call = decoder.nextCall(maximumBytes: limits.maximumMessageBytes) {
                    items.append(call)
                } else if let frame = try decoder.next() {
                    if let item = try assembler.take(frame) { items.append(item) }
                } else {
                    return items
                }
            }
        }
        var queue = FrameQueue()
        for size in [0, 1, 300, 16_384] {
            let body = [UInt8](repeating: 7, count: size)
            queue.add(
                .init(
                    type: .request, stream: UInt32(size + 1),
                    head: .request(method: 500, timeoutMilliseconds: .max, count: UInt32(size)), body: body))
            queue.add(.init(type: .response, stream: .max, head: .length(of: body), body: body))
            queue.add(.init(type: .cancel, stream: 9))
        }
        var bytes: [UInt8] = []
        while let taken = queue.take(maximumBytes: 1 << 20) { bytes += Array(taken.readableBytesView) }
        let all = try items(bytes, wholeCalls: false)
        #expect(all.count == 12)
        #expect(try items(bytes, wholeCalls: true) == all)
        for count in stride(from: 0, to: 1000, by: 7) {
            #expect(try items(bytes.prefix(count), wholeCalls: true) == items(bytes.prefix(count), wholeCalls: false))
        }
        // With any flipped bit in the header, both refuse the request or both decode the same one.
        for bit in 0..<(28 * 8) {
            var damaged = Array(bytes.prefix(16 + 12 + 1 + 19))
            damaged[bit / 8] ^= 1 << (bit % 8)
            let (one, other) = (
                Result { try items(damaged, wholeCalls: true) }, Result { try items(damaged, wholeCalls: false) }
            )
            #expect((try? one.get()) == (try? other.get()), "bit \(bit)")
        }
    }

    /// A valid header with some bytes replaced.
    private func header(_ changes: [Int: UInt8]) -> [UInt8] {
        var buffer = ByteBuffer()
        FrameHeader(length: 0, type: .ping, stream: 0).write(to: &buffer)
        var bytes = Array(buffer.readableBytesView)
        for (position, value) in changes { bytes[position] = value }
        return bytes
    }

    @Test(
        "An invalid header is refused before its payload arrives",
        arguments: [
            [3: 0xff] as [Int: UInt8], [0: 1, 2: 1], [3: 0x80], [4: 0], [4: 13], [4: 255], [5: 4], [5: 0x80], [6: 1],
            [7: 1], [8: 1], [11: 0xff],
        ])
    func malformed(changes: [Int: UInt8]) {
        #expect(throws: MalformedFrame.self) { try Self.decode([header(changes)[...]]) }
    }

    @Test("The longest allowed payload is accepted, and a longer one is refused")
    func lengths() throws {
        var buffer = ByteBuffer()
        FrameHeader(length: 65_536, type: .part, stream: 1).write(to: &buffer)
        buffer.writeRepeatingByte(7, count: 65_536)
        #expect(try Self.decode([Array(buffer.readableBytesView)[...]]).first?.payload.readableBytes == 65_536)
        #expect(throws: MalformedFrame.self) { try Self.decode([header([0: 1, 2: 1])[...]]) }
    }
}
