import Testing

@testable import Benchmarking

@Suite("Fixed keys")
struct FixedKeysTests {
    @Test("Different numbers have different keys of the same length")
    func different() {
        let keys = Set((0..<10_000).map { FixedKeys.key($0) })
        #expect(keys.count == 10_000)
        #expect(keys.allSatisfy { $0.count == FixedKeys.keyBytes })
    }
}
