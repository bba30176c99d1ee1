import NIOCore
import Raft
import Testing

@testable import RaftEtcd

/// One connection, and what its client sends.
struct CodecLab {
    static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
    /// The fields of a request: POST, https and a path.
    static let fields: [UInt8] = [0x83, 0x87, 0x84]

    var codec = HTTP2Codec(HTTP2Codec.Limits(streams: 8, streamWindow: 70_000, resetsPerSecond: 20))
    var events: [HTTP2Codec.Event] = []
    var fault: HTTP2Fault?
    var sent: [UInt8] = []
    var now = NIODeadline.uptimeNanoseconds(1_000_000_000_000)

    /// - Parameter isReady: whether the client has sent its first settings.
    init(isReady: Bool = true) {
        if isReady {
            send(Self.preface + Self.frame(4))
            sent = []
        }
    }

    static func frame(_ type: UInt8, _ flags: UInt8 = 0, _ id: UInt32 = 0, _ payload: [UInt8] = []) -> [UInt8] {
        [UInt8(payload.count >> 16), UInt8(payload.count >> 8 & 255), UInt8(payload.count & 255), type, flags]
            + number(id) + payload
    }

    static func number(_ value: UInt32) -> [UInt8] { [24, 16, 8, 0].map { UInt8(value >> $0 & 255) } }
    static func setting(_ name: UInt8, _ value: UInt32) -> [UInt8] { frame(4, 0, 0, [0, name] + number(value)) }
    static func request(_ id: UInt32, isLast: Bool = true) -> [UInt8] { frame(1, isLast ? 5 : 4, id, fields) }

    mutating func send(_ bytes: [UInt8]) {
        codec.receive(ByteBuffer(bytes: bytes))
        do throws(HTTP2Fault) {
            while let event = try codec.next(at: now) { events.append(event) }
        } catch { fault = error }
        flush()
    }

    mutating func flush() {
        while let output = codec.takeOutput() { sent += Array(output.readableBytesView) }
    }

    /// The frames that were sent since the last call.
    mutating func takeFrames() -> [(type: UInt8, flags: UInt8, id: UInt32, payload: [UInt8])] {
        var frames: [(type: UInt8, flags: UInt8, id: UInt32, payload: [UInt8])] = []
        var rest = sent[...]
        while rest.count >= 9 {
            let head = Array(rest.prefix(9))
            let size = Int(head[0]) << 16 | Int(head[1]) << 8 | Int(head[2])
            let id = head[5...8].reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            frames.append((head[3], head[4], id, Array(rest.dropFirst(9).prefix(size))))
            rest = rest.dropFirst(9 + size)
        }
        sent = []
        return frames
    }
}

@Suite("The rules of HTTP/2")
struct HTTP2CodecTests {
    private typealias Lab = CodecLab

    @Test("A client that breaks a rule of the connection is told which kind, and nothing more is read")
    func faults() {
        let open = Lab.request(1, isLast: false)
        let cases: [(String, [UInt8], HTTP2Fault)] = [
            ("frame above the limit", [0, 64, 1, 0, 0, 0, 0, 0, 1], .frameSize),
            ("data without a stream", Lab.frame(0, 0, 0, [1]), .protocolError),
            ("data before its request", Lab.frame(0, 0, 5, [1]), .protocolError),
            ("an even stream", Lab.request(2), .protocolError),
            ("fields that end too early", Lab.frame(1, 4, 1, [0x40]), .compression),
            ("another frame between fields", Lab.frame(1, 0, 1, [0x83]) + Lab.frame(6), .protocolError),
            ("further fields of nothing", Lab.frame(9, 4, 1), .protocolError),
            ("a reset before its request", Lab.frame(3, 0, 1, [0, 0, 0, 8]), .protocolError),
            ("a short reset", open + Lab.frame(3, 0, 1, [0]), .frameSize),
            ("a short ping", Lab.frame(6, 0, 0, [1]), .frameSize),
            ("a ping on a stream", open + Lab.frame(6, 0, 1, Array(repeating: 0, count: 8)), .protocolError),
            ("a pushed request", open + Lab.frame(5, 4, 1, [0, 0, 0, 2]), .protocolError),
            ("half a setting", Lab.frame(4, 0, 0, [0, 1]), .frameSize),
            ("settings on a stream", Lab.frame(4, 0, 1), .protocolError),
            ("a window above the maximum", Lab.setting(4, 0x8000_0000), .flowControl),
            ("a frame size below the minimum", Lab.setting(5, 100), .protocolError),
            ("more room than there is", Lab.frame(8, 0, 0, Lab.number(0x7FFF_FFFF)), .flowControl),
            ("no more room", Lab.frame(8, 0, 0, Lab.number(0)), .protocolError),
            ("room for a later stream", Lab.frame(8, 0, 9, Lab.number(1)), .protocolError),
            ("padding larger than the frame", open + Lab.frame(0, 8, 1, [5, 1]), .protocolError),
            ("empty frames", open + (0...1000).flatMap { _ in Lab.frame(0, 0, 1) }, .enhanceYourCalm),
            (
                "fields without an end",
                Lab.frame(1, 0, 1, [0x83]) + (0..<6).flatMap { _ in Lab.frame(9, 0, 1, [0x83]) }, .enhanceYourCalm
            ),
            ("an old stream", Lab.request(3) + Lab.request(1), .streamClosed),
            ("pings", (0...1000).flatMap { _ in Lab.frame(6, 0, 0, Array(repeating: 0, count: 8)) }, .enhanceYourCalm),
        ]
        for (name, bytes, fault) in cases {
            var lab = Lab()
            lab.send(bytes)
            #expect(lab.fault == fault, "\(name)")
            let last = lab.takeFrames().last
            #expect(last?.type == 7 && last?.payload.last == UInt8(fault.rawValue), "\(name)")
            let count = lab.events.count
            lab.send(Lab.request(11))
            #expect(lab.events.count == count, "\(name)")
        }
        for start in [Array("GET / HTTP/1.1\r\n".utf8), Lab.preface + Lab.request(1)] {
            var lab = Lab(isReady: false)
            lab.send(start)
            #expect(lab.fault == .protocolError)
        }
    }

    @Test("A response that is written at once has the same bytes as one in parts, whatever room the client gives")
    func wholeResponses() {
        for seed in 0..<40 as Range<UInt64> {
            var random = RandomSource(seed: seed)
            func pick<Value>(_ values: Value...) -> Value { values[Int(random.next() % UInt64(values.count))] }
            var (whole, parts) = (Lab(), Lab())
            for id in stride(from: 1 as UInt32, to: 40, by: 2) {
                let table = id == 21 ? pick([], Lab.setting(1, 0)) : []
                let room = pick([], [], Lab.frame(8, 0, 0, Lab.number(5000)), Lab.setting(4, pick(14, 15, 65_535)))
                let input = table + room + Lab.request(id, isLast: pick(true, false))
                let message = [UInt8](repeating: UInt8(id), count: pick(0, 10, 10, 300, 16_379, 16_380))
                whole.send(input)
                parts.send(input)
                whole.codec.isWritable = pick(true, true, true, false)
                parts.codec.isWritable = whole.codec.isWritable
                whole.codec.respond(message, on: id)
                parts.codec.write(.callHead, on: id, isLast: false)
                parts.codec.write(message, isMessage: true, on: id)
                parts.codec.write(.callSuccess, on: id, isLast: true)
                #expect(whole.codec.isOpen(id) == parts.codec.isOpen(id), "seed \(seed)")
            }
            whole.flush()
            parts.flush()
            #expect(whole.fault == nil && whole.sent == parts.sent, "seed \(seed)")
        }
    }

    @Test("A request that breaks a rule ends alone")
    func streamFaults() {
        let cases: [(String, [UInt8], HTTP2Fault)] = [
            ("no path", Lab.frame(1, 5, 1, [0x83, 0x87]), .protocolError),
            ("data after the end", Lab.request(1) + Lab.frame(0, 0, 1, [1]), .streamClosed),
            (
                "trailers without an end", Lab.request(1, isLast: false) + Lab.frame(1, 4, 1, [0x40, 1, 97, 1, 98]),
                .protocolError
            ),
            ("no more room", Lab.request(1) + Lab.frame(8, 0, 1, Lab.number(0)), .protocolError),
            ("too much room", Lab.request(1) + Lab.frame(8, 0, 1, Lab.number(0x7FFF_FFFF)), .flowControl),
            (
                "a body that is too short",
                Lab.frame(1, 4, 1, Lab.fields + [0x0F, 0x0D, 1, 0x35]) + Lab.frame(0, 1, 1, [1]), .protocolError
            ),
        ]
        for (name, bytes, fault) in cases {
            var lab = Lab()
            lab.send(bytes)
            let last = lab.takeFrames().last
            #expect(lab.fault == nil && last?.type == 3 && last?.payload.last == UInt8(fault.rawValue), "\(name)")
            #expect(!lab.codec.isOpen(1))
            lab.send(Lab.frame(0, 1, 1, [1]) + Lab.request(3))
            #expect(lab.fault == nil, "\(name): frames that were on their way are no error")
            #expect(lab.codec.isOpen(3))
        }
    }

    @Test(
        "Streams above the limit are refused so that the client repeats them, and many cancelled ones end the connection"
    )
    func tooMany() {
        var lab = Lab()
        for number in 0..<9 { lab.send(Lab.request(UInt32(2 * number + 1))) }
        #expect(lab.events.count == 8)
        #expect(lab.takeFrames().map(\.payload) == [[0, 0, 0, 7]])
        for number in 0..<8 { lab.send(Lab.frame(3, 0, UInt32(2 * number + 1), [0, 0, 0, 8])) }
        let closed: [HTTP2Codec.Event] = (0..<8).map { .closed(UInt32(2 * $0 + 1)) }
        #expect(Array(lab.events.suffix(8)) == closed)
        for number in 10..<21 {
            lab.send(Lab.request(UInt32(2 * number + 1)) + Lab.frame(3, 0, UInt32(2 * number + 1), [0, 0, 0, 8]))
        }
        #expect(lab.fault == nil)
        lab.now = lab.now + .seconds(2)
        for number in 30..<51 {
            #expect(lab.fault == nil)
            lab.send(Lab.request(UInt32(2 * number + 1)) + Lab.frame(3, 0, UInt32(2 * number + 1), [0, 0, 0, 8]))
        }
        #expect(lab.fault == .enhanceYourCalm)
    }

    @Test("A client may send as much as it was allowed, and not more")
    func inboundWindow() {
        var lab = Lab()
        lab.send(Lab.request(1, isLast: false))
        let full = Array(repeating: UInt8(7), count: 16_384)
        for _ in 0..<3 { lab.send(Lab.frame(0, 0, 1, full)) }
        lab.codec.widen(by: 32_768)
        lab.send(Lab.frame(0, 0, 1, full))
        #expect(lab.fault == nil)
        lab.send(Lab.frame(0, 0, 1, full))
        #expect(lab.takeFrames().last?.payload == Lab.number(3), "the stream has room for 70000 bytes")
        #expect(lab.events.last == .closed(1))
        lab.send(Lab.frame(0, 0, 1, full))
        #expect(lab.fault == .flowControl)
    }

    @Test("A response is sent as far as the client and the socket have room, and ends with its trailers")
    func outboundWindow() {
        var lab = Lab()
        lab.send(Lab.setting(4, 10) + Lab.request(1) + Lab.request(3))
        _ = lab.takeFrames()
        let message = (0..<40).map { UInt8($0) }
        lab.codec.write(.callHead, on: 1, isLast: false)
        lab.codec.write(message, isMessage: true, on: 1, isNoted: true)
        lab.codec.write(.callSuccess, on: 1, isLast: true)
        lab.flush()
        #expect(lab.takeFrames().map(\.payload.count).last == 10)
        #expect(lab.codec.queuedBytes == 35 && lab.codec.takeNotices().isEmpty)
        lab.codec.isWritable = false
        lab.send(Lab.frame(8, 0, 1, Lab.number(15)))
        #expect(lab.takeFrames().isEmpty)
        lab.codec.isWritable = true
        lab.flush()
        #expect(lab.takeFrames().map(\.payload) == [Array(message[5..<20])])
        lab.send(Lab.setting(4, 100))
        let rest = lab.takeFrames()
        #expect(rest.contains { $0.type == 0 && $0.payload == Array(message[20...]) })
        #expect(rest.contains { $0.type == 1 && $0.flags == 5 })
        #expect(lab.codec.takeNotices() == [.left(1), .closed(1)])
        #expect(lab.codec.queuedBytes == 0 && !lab.codec.isOpen(1) && lab.codec.isOpen(3))
        lab.codec.write(message, isMessage: false, on: 3)
        lab.codec.isWritable = false
        lab.codec.write(message, isMessage: false, on: 3)
        #expect(lab.codec.queuedBytes == 40)
        lab.send(Lab.frame(3, 0, 3, [0, 0, 0, 8]))
        #expect(lab.codec.queuedBytes == 0, "nobody waits for it any longer")
    }

    @Test("Streams share the room of the connection")
    func fairness() {
        var lab = Lab()
        lab.send(Lab.setting(4, 1 << 20) + Lab.request(1) + Lab.request(3))
        _ = lab.takeFrames()
        let body = Array(repeating: UInt8(1), count: 60_000)
        for id: UInt32 in [1, 3] { lab.codec.write(body, isMessage: false, on: id, isLast: true) }
        lab.flush()
        #expect(lab.takeFrames().map(\.id) == [1, 3, 1, 3])
        lab.send(Lab.frame(8, 0, 0, Lab.number(1 << 20)))
        let rest = lab.takeFrames()
        let size = rest.map(\.payload.count).reduce(0, +)
        #expect(Set(rest.map(\.id)) == [1, 3])
        #expect(size == 120_000 - 65_535)
        #expect(lab.codec.takeNotices().count == 2)
    }

    @Test("A response before the end of its request asks the client to send no more")
    func early() {
        var lab = Lab()
        lab.send(Lab.request(1, isLast: false))
        lab.codec.write(.list([.init("grpc-message", String(repeating: "x", count: 40_000))]), on: 1, isLast: true)
        lab.flush()
        let frames = lab.takeFrames()
        #expect(frames.map(\.type) == [1, 9, 9, 3] && frames.map(\.flags) == [1, 0, 4, 0])
        lab.send(Lab.frame(0, 0, 1, [1]) + Lab.frame(0, 1, 1, [1]))
        #expect(lab.fault == nil && lab.events.count == 1)
    }

    @Test("A client that was asked to leave gets no answers to later requests")
    func leaving() {
        var lab = Lab()
        lab.send(Lab.request(1, isLast: false))
        lab.codec.goAway(.none)
        lab.flush()
        #expect(lab.takeFrames().map(\.payload) == [Lab.number(1) + Lab.number(0)])
        lab.send(Lab.request(3, isLast: false) + Lab.frame(0, 1, 3, [1]) + Lab.frame(0, 1, 1, [1]))
        #expect(lab.fault == nil && lab.events.count == 2)
    }

    @Test("A client that reads nothing cannot make this side write without limit")
    func unread() {
        var lab = Lab()
        lab.codec.isWritable = false
        for _ in 0...11 {
            lab.now = lab.now + .seconds(1)
            lab.send((0..<1000).flatMap { _ in Lab.frame(6, 0, 0, Array(repeating: 0, count: 8)) })
        }
        #expect(lab.fault == .enhanceYourCalm)
    }

    /// Frames that are mostly right.
    private func conversation(_ random: inout RandomSource) -> [UInt8] {
        var bytes = Lab.preface + Lab.frame(4)
        var next: UInt32 = 1
        for _ in 0..<30 {
            let id = UInt32.random(in: 0...(next / 2), using: &random) * 2 + 1
            let payload = (0..<Int.random(in: 0...20, using: &random)).map { _ in
                UInt8.random(in: 0...255, using: &random)
            }
            switch Int.random(in: 0..<12, using: &random) {
            case 0...3:
                bytes += Lab.request(next, isLast: Bool.random(using: &random))
                next += 2
            case 4...6: bytes += Lab.frame(0, UInt8.random(in: 0...1, using: &random), id, payload + [1])
            case 7: bytes += Lab.frame(8, 0, id, Lab.number(UInt32.random(in: 1...90_000, using: &random)))
            case 8: bytes += Lab.frame(3, 0, id, [0, 0, 0, 8])
            case 9: bytes += Lab.frame(6, 0, 0, Array(repeating: 3, count: 8))
            case 10: bytes += Lab.setting(4, UInt32.random(in: 0...100_000, using: &random))
            default: bytes += Lab.frame(UInt8.random(in: 0...12, using: &random), payload.first ?? 0, id, payload)
            }
        }
        if Int.random(in: 0..<3, using: &random) == 0 {
            let place = Int.random(in: 0..<bytes.count, using: &random)
            bytes[place] = UInt8.random(in: 0...255, using: &random)
        }
        return bytes
    }

    @Test("However the bytes are cut, they give the same events and answers", arguments: 0..<40)
    func pieces(_ seed: UInt64) {
        var random = RandomSource(seed: seed)
        for _ in 0..<20 {
            let bytes = conversation(&random)
            var whole = Lab(isReady: false)
            whole.send(bytes)
            var cut = Lab(isReady: false)
            var rest = bytes[...]
            while !rest.isEmpty {
                let size = Int.random(in: 1...40, using: &random)
                cut.send(Array(rest.prefix(size)))
                rest = rest.dropFirst(size)
            }
            #expect(cut.events == whole.events && cut.fault == whole.fault && cut.sent == whole.sent)
        }
    }

    @Test("Any bytes and answers leave the connection in order, or end it", arguments: 0..<20)
    func anyBytes(_ seed: UInt64) {
        var random = RandomSource(seed: seed)
        for _ in 0..<50 {
            var lab = Lab(isReady: false)
            var rest = conversation(&random)[...]
            while !rest.isEmpty {
                let size = Int.random(in: 1...200, using: &random)
                lab.send(Array(rest.prefix(size)))
                rest = rest.dropFirst(size)
                for id in lab.codec.streams.keys.sorted() where Int.random(in: 0..<4, using: &random) == 0 {
                    let body = Array(repeating: UInt8(1), count: Int.random(in: 0...40_000, using: &random))
                    let isLast = Bool.random(using: &random)
                    lab.codec.write(body, isMessage: true, on: id, isLast: isLast, isNoted: true)
                    if !isLast { lab.codec.write(.callSuccess, on: id, isLast: Bool.random(using: &random)) }
                }
                lab.codec.isWritable = Bool.random(using: &random)
                lab.flush()
            }
            for id in lab.codec.streams.keys.sorted() { _ = lab.codec.remove(id) }
            #expect(lab.codec.queuedBytes == 0)
        }
    }
}
