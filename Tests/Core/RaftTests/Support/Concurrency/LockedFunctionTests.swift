import Testing

@testable import Raft

@Suite("A function behind a lock")
struct LockedFunctionTests {
    @Test("Its calls need no more stack the more there were")
    func depth() {
        let (function, places) = (LockedFunction<Int>(), Locked<Set<UInt>>([]))
        #expect(!function(0))
        function.set { number in
            var local = number
            let place = withUnsafeMutablePointer(to: &local) { UInt(bitPattern: $0) }
            places.withLock { _ = $0.insert(place) }
        }
        for number in 1...100 { function(number) }
        #expect(places.withLock { $0.count } == 1)
    }
}
