import Testing

@testable import Raft

@Suite("Encoded outputs")
struct ReplicatedOutputTests {
    private func check<Output: ReplicatedOutput & Equatable>(_ outputs: Output...) throws {
        let codec = try #require(OutputCodec<Output>.found)
        for output in outputs { #expect(try codec.decode(codec.encode(output)[...]) == output) }
    }

    @Test("Numbers, booleans, strings, bytes and optionals survive encoding and decoding")
    func known() throws {
        try check(0, 1, Int.min)
        try check(Int64.max, -5)
        try check(UInt64.max)
        try check(Int32.min)
        try check(UInt32.max)
        try check(true, false)
        try check("", "ä")
        try check([UInt8](), [1, 2])
        try check(Optional(7), nil)
        try check(String?.some("x"), nil)
    }

    @Test("Invalid bytes are refused")
    func bad() {
        #expect(throws: RaftError.self) { try Int(decoding: [1, 2]) }
        #expect(throws: RaftError.self) { try Bool(decoding: []) }
        #expect(throws: RaftError.self) { try Bool(decoding: [1, 1]) }
        #expect(throws: RaftError.self) { try Int?(decoding: [1, 1]) }
    }

    @Test("Void has a codec without declaring one, and a type that cannot be encoded has none")
    func unknown() {
        struct Strange: Sendable {}
        #expect(OutputCodec<Strange>.found == nil)
        #expect(OutputCodec<Void>.found != nil && OutputCodec<Void>.declared == nil)
    }
}
