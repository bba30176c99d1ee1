import Testing

@testable import RaftTransport

@Suite("The table of open streams")
struct StreamTableTests {
    @Test("It behaves like a dictionary, in whatever order streams open and close")
    func asDictionary() {
        var random = SystemRandomNumberGenerator()
        for round in 0..<30 {
            var (table, other) = (StreamTable<UInt32>(), [UInt32: UInt32]())
            var next: UInt32 = 1
            for _ in 0..<3000 {
                switch Int.random(in: 0..<10, using: &random) {
                case 0..<5:
                    // Callers may skip any number of ids, and reuse old ones.
                    next += round % 3 == 0 ? 1 : UInt32.random(in: 1...(round % 3 == 1 ? 40 : 5000), using: &random)
                    table[next] = next
                    other[next] = next
                case 5:
                    let old = UInt32.random(in: 0...next, using: &random)
                    table[old] = old
                    other[old] = old
                default:
                    guard let some = other.keys.randomElement(using: &random) else { continue }
                    #expect(table.remove(some) == some)
                    other[some] = nil
                }
                let any = UInt32.random(in: 0...next + 3, using: &random)
                #expect(table[any] == other[any] && table.count == other.count && table.isEmpty == other.isEmpty)
            }
            #expect(table.sorted.map(\.value) == other.keys.sorted())
            #expect(table.sorted.allSatisfy { $0.stream == $0.value })
        }
    }

    @Test("A gap between the lowest and highest id uses no extra memory")
    func gap() {
        var table = StreamTable<Int>()
        table[1] = 1
        table[UInt32.max] = 2
        #expect(table[1] == 1 && table[UInt32.max] == 2 && table.count == 2)
        table[1] = nil
        table[UInt32.max] = nil
        #expect(table.isEmpty && table.sorted.isEmpty)
    }
}
