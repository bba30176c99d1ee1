import Raft
import Testing

@testable import RaftTransport

@Suite("The protobuf arena")
struct ProtobufArenaTests {
    @Test("It allocates separate, aligned memory until its budget is used up")
    func budget() {
        let arena = MessageArena(budget: 100_000)
        var regions: [(start: UInt, end: UInt)] = []
        for size in [1, 16, 17, 9000, 3, 50_000, 0] {
            guard let start = arena.state.pointee.allocate(size) else {
                Issue.record("\(size) bytes were refused")
                continue
            }
            #expect(UInt(bitPattern: start) % 16 == 0)
            start.initializeMemory(as: UInt8.self, repeating: 0xaa, count: size)
            regions.append((UInt(bitPattern: start), UInt(bitPattern: start) + UInt(size)))
        }
        regions.sort { $0.start < $1.start }
        for (one, next) in zip(regions, regions.dropFirst()) { #expect(one.end <= next.start) }
        #expect(arena.state.pointee.allocate(50_000) == nil)
        #expect(arena.state.pointee.isExceeded)
        #expect(arena.state.pointee.allocate(.max) == nil)
        #expect(arena.state.pointee.allocate(-1) == nil)
    }

    @Test("It copies everything that a message points to")
    func copies() {
        let arena = MessageArena(budget: 10_000)
        let bytes = arena.bytes([1, 2, 3] as [UInt8])
        let text = arena.string("é")
        let list = arena.repeated([7, 8, 9])
        #expect(ProtobufCodec.bytes(bytes) == [1, 2, 3])
        #expect(ProtobufCodec.string(text) == "é")
        #expect((0..<3).map { list?[$0]?.pointee } == [7, 8, 9])
        #expect(ProtobufCodec.bytes(arena.bytes([])) == [])
        #expect(arena.repeated([] as [Int]) == nil)
        #expect(ProtobufCodec.string(nil) == "")
    }
}
