import RaftKeyValueModel
import Testing

@testable import RaftServer

@Suite("The index of watches")
struct WatchIndexTests {
    @Test("It finds exactly the ranges that contain a key, while ranges come and go")
    func model() {
        var seed: UInt64 = 1
        func next(_ count: UInt64) -> UInt8 {
            seed = seed &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return UInt8((seed >> 33) % count)
        }
        let index = WatchIndex<UInt64>()
        var ranges: [UInt64: KeyRange] = [:]
        for _ in 0..<3000 {
            let number = UInt64(next(200))
            if let range = ranges.removeValue(forKey: number) {
                index.remove(range, number: number)
            } else {
                let range = KeyRange(from: [next(30)], upTo: next(10) == 0 ? nil : [next(30)])
                ranges[number] = range
                for _ in 0..<2 { index.insert(number, range, number: number) }
            }
            let key = [next(32)]
            #expect(index.values(containing: key).sorted() == ranges.filter { $0.value.contains(key) }.keys.sorted())
        }
    }

    @Test("A search among 4096 prefixes looks at a few of them")
    func logarithmic() {
        let index = WatchIndex<UInt64>()
        for number in UInt64(0)..<4096 {
            index.insert(number, KeyRange(prefix: [UInt8(number >> 8), UInt8(number & 255)]), number: number)
        }
        var visitCount = 0
        #expect(index.values(containing: [8, 1, 5]) { visitCount += 1 } == [2049])
        #expect(visitCount < 50)
    }
}
