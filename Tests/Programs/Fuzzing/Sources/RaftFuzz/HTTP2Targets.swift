internal import NIOCore

@testable internal import RaftEtcd

/// The frames of an HTTP/2 client, without gRPC above them.
enum HTTP2Targets {
    static let all: [Target] = [codec]

    /// The bytes after the client's first ones, which arrive in pieces of the size in the first byte. However they are
    /// cut, they must mean the same. After answers too, nothing may be left when all streams have ended.
    private static let codec = Target(
        name: "http2",
        seeds: {
            let settings: [UInt8] = [0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 30]
            let request: [UInt8] = [0, 0, 6, 1, 4, 0, 0, 0, 1, 0x83, 0x87, 0x44, 2, 0x2F, 0x61]
            let data: [UInt8] = [0, 0, 2, 0, 1, 0, 0, 0, 1, 7, 8]
            let repeated: [UInt8] = [0, 0, 3, 1, 5, 0, 0, 0, 3, 0x83, 0x87, 0xBE]
            let room: [UInt8] = [0, 0, 4, 8, 0, 0, 0, 0, 3, 0, 0, 1, 0]
            let reset: [UInt8] = [0, 0, 4, 3, 0, 0, 0, 0, 3, 0, 0, 0, 8]
            return [[1] + settings + request + data + repeated + room + reset, [9] + settings + repeated + room]
        },
        run: { input in
            guard let size = input.first else { return }
            let bytes = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + input.dropFirst()
            var whole = Conversation(isAnswering: false)
            whole.receive(bytes)
            var cut = Conversation(isAnswering: false)
            var answered = Conversation(isAnswering: true)
            for start in stride(from: 0, to: bytes.count, by: Int(size) + 1) {
                let piece = Array(bytes[start..<min(start + Int(size) + 1, bytes.count)])
                cut.receive(piece)
                answered.receive(piece)
            }
            require(cut.events == whole.events, "\(cut.events) after pieces, not \(whole.events)")
            require(cut.output == whole.output, "pieces get other answers")
            for id in answered.codec.streams.keys.sorted() { _ = answered.codec.remove(id) }
            require(answered.codec.queuedBytes == 0, "\(answered.codec.queuedBytes) bytes wait for nobody")
        })

    private struct Conversation {
        /// Whether each request is answered as soon as it begins.
        let isAnswering: Bool
        var codec = HTTP2Codec(HTTP2Codec.Limits(streams: 8, streamWindow: 1000, resetsPerSecond: 20))
        var events: [HTTP2Codec.Event] = []
        var output: [UInt8] = []

        mutating func receive(_ bytes: [UInt8]) {
            codec.receive(ByteBuffer(bytes: bytes))
            while let event = try? codec.next(at: .uptimeNanoseconds(1)) {
                events.append(event)
                guard isAnswering, case .request(let id, _, _) = event else { continue }
                codec.write(.callHead, on: id, isLast: false)
                codec.write(Array(repeating: 1, count: 50), isMessage: true, on: id, isNoted: true)
                codec.write(.callSuccess, on: id, isLast: id % 4 == 1)
            }
            while let part = codec.takeOutput() { output += Array(part.readableBytesView) }
        }
    }
}
