import NIOCore
import NIOHPACK
import Raft
import Testing

@testable import RaftEtcd

@Suite("Header fields of HTTP/2")
struct HeaderTests {
    private static let limit = 16_384

    private func decode(_ decoder: inout HeaderDecoder, _ block: [UInt8]) throws -> [String] {
        var fields: [String] = []
        try decoder.decode(block, maximumSize: Self.limit) { fields.append("\($0.name.text)=\($0.value)") }
        return fields
    }

    private func text(_ headers: HPACKHeaders) -> [String] { headers.map { "\($0.name)=\($0.value)" } }

    @Test("What another encoder writes is read, while its table fills and drops old fields", arguments: 0..<20)
    func agreement(_ seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var encoder = HPACKEncoder(allocator: ByteBufferAllocator(), useHuffmanEncoding: seed % 2 == 0)
        var decoder = HeaderDecoder()
        let names = [":path", "content-type", "user-agent", "a", "grpc-timeout", "x-long-name-of-a-field", "cookie"]
        for _ in 0..<100 {
            var headers = HPACKHeaders()
            for _ in 0..<Int.random(in: 1...8, using: &random) {
                let size = Int.random(in: 0...10, using: &random) == 0 ? 900 : Int.random(in: 0...20, using: &random)
                let value = (0..<size).map { _ in UInt8.random(in: 0x20...0x7E, using: &random) }
                headers.add(
                    name: names.randomElement(using: &random) ?? "", value: String(decoding: value, as: UTF8.self))
            }
            var block = ByteBuffer()
            try encoder.encode(headers: headers, to: &block)
            #expect(try decode(&decoder, Array(block.readableBytesView)) == text(headers))
        }
    }

    @Test("Any bytes are refused, or mean the same as to another decoder", arguments: 0..<20)
    func anyBytes(_ seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        for _ in 0..<500 {
            var decoder = HeaderDecoder()
            var other = HPACKDecoder(allocator: ByteBufferAllocator())
            for _ in 0..<4 {
                let count = Int.random(in: 1...30, using: &random)
                let block = (0..<count).map { _ in UInt8.random(in: 0...255, using: &random) }
                guard let fields = try? decode(&decoder, block) else { break }
                var buffer = ByteBuffer(bytes: block)
                guard let expected = try? other.decodeHeaders(from: &buffer) else { break }
                #expect(fields == text(expected))
            }
        }
    }

    @Test("Every byte has a code, and a wrong end of a text is refused")
    func codes() throws {
        for byte in UInt8(0x20)...0x7E {
            var encoder = HPACKEncoder(allocator: ByteBufferAllocator(), useHuffmanEncoding: true)
            var decoder = HeaderDecoder()
            var block = ByteBuffer()
            let headers: HPACKHeaders = ["a": "xx" + String(decoding: [byte, byte], as: UTF8.self) + "xx"]
            try encoder.encode(headers: headers, to: &block)
            #expect(try decode(&decoder, Array(block.readableBytesView)) == text(headers))
        }
        #expect(HuffmanCode.decode([0x1F]) == Array("a".utf8))
        #expect(HuffmanCode.decode([]) == [])
        for wrong: [UInt8] in [[0x1E], [0x1F, 0xFF], [0xFF], [0xFF, 0xFF, 0xFF, 0xFF]] {
            #expect(HuffmanCode.decode(wrong[...]) == nil, "\(wrong)")
        }
    }

    @Test(
        "Blocks that refer to nothing, end too early or change the table wrongly are refused",
        arguments: [
            [0x80], [0xBE], [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x0F], [0x40], [0x40, 5, 97], [0x40, 1, 97, 0x7F],
            [0x82, 0x20], [0x3F, 0xE2, 0x1F],
        ] as [[UInt8]])
    func refused(_ block: [UInt8]) {
        var decoder = HeaderDecoder()
        #expect(throws: HTTP2Fault.compression) { try decode(&decoder, block) }
    }

    @Test("Fields that are too large together are refused, also if each one is only a reference")
    func tooLarge() throws {
        var decoder = HeaderDecoder()
        _ = try decode(&decoder, [0x40, 1, 97, 0x7F, 0xA1, 0x0E] + Array(repeating: 98, count: 1952))
        #expect(throws: HTTP2Fault.enhanceYourCalm) { try decode(&decoder, Array(repeating: 0xBE, count: 9)) }
    }

    @Test("Another decoder reads the responses, whatever it allows", arguments: [4096, 65_536, 100, 0])
    func responses(_ tableSize: Int) throws {
        var encoder = HeaderEncoder()
        var decoder = HPACKDecoder(allocator: ByteBufferAllocator(), maxDynamicTableSize: tableSize)
        func read(_ fields: ResponseFields) throws -> (fields: [String], size: Int) {
            var block = ByteBuffer()
            encoder.write(fields, into: &block)
            let size = block.readableBytes
            return (text(try decoder.decodeHeaders(from: &block)), size)
        }
        let long = String(repeating: "x", count: 300)
        encoder.limitTable(to: tableSize)
        for turn in 0..<3 {
            let head = try read(.callHead)
            #expect(head.fields == [":status=200", "content-type=application/grpc"])
            #expect(try read(.list([.init("a", long)])).fields == ["a=\(long)"])
            let end = try read(.callSuccess)
            #expect(end.fields == ["grpc-status=0"])
            if turn > 0, tableSize >= 4096 { #expect(head.size == 2 && end.size == 1) }
        }
    }

    @Test("A repeated block is read the same way, unless the table has changed")
    func repeated() throws {
        var reader = RequestHeadReader()
        func path(_ block: [UInt8]) throws -> String {
            try block.withUnsafeBytes { try reader.read($0, isTrailer: false) }.headers.path
        }
        func literal(_ path: String) -> [UInt8] {
            [0x83, 0x87, 0x44, UInt8(path.utf8.count)] + Array(path.utf8)
        }
        let newest: [UInt8] = [0x83, 0x87, 0xBE]
        #expect(try path(literal("/a")) == "/a")
        for _ in 0..<3 { #expect(try path(newest) == "/a") }
        #expect(try path(literal("/b")) == "/b")
        for _ in 0..<3 { #expect(try path(newest) == "/b") }
        #expect(try path([0x83, 0x87, 0xBF]) == "/a")
    }

    @Test("A request must have the protocol's fields once, first, and in the right form")
    func requests() {
        func isValid(_ fields: [(String, String)], isTrailer: Bool = false) -> Bool {
            var head = RequestHead(isTrailer: isTrailer)
            for (name, value) in fields {
                head.add(HeaderField(HeaderField.Name(Array(name.utf8)[...]), Array(value.utf8)[...]))
            }
            return head.isValid
        }
        let good = [(":method", "POST"), (":scheme", "https"), (":path", "/a")]
        let more = [("te", "trailers"), ("content-length", "5"), ("a", "b c")]
        #expect(isValid(good))
        #expect(isValid(good + more))
        for position in 0..<3 {
            var fields = good
            fields.remove(at: position)
            #expect(!isValid(fields))
            #expect(!isValid(good + [good[position]]), "twice")
            #expect(!isValid(fields + [("a", "b"), good[position]]), "after another field")
        }
        let wrong: [(String, String)] = [
            (":status", "200"), ("A", "b"), ("", "b"), ("a b", "c"), ("a", "b\n"), ("a", " b"), ("a", "b\u{0}c"),
            ("connection", "close"), ("transfer-encoding", "chunked"), ("te", "gzip"), ("content-length", "-1"),
            ("content-length", "+1"), ("a:b", "c"),
        ]
        for (name, value) in wrong {
            #expect(!isValid(good + [(name, value)]), "\(name)")
        }
        #expect(isValid([("a", "b")], isTrailer: true) && !isValid([(":path", "/a")], isTrailer: true))
    }
}
