/// Makes a program that takes only a number of calls run for at least a given time.
package struct RunLength: Sendable {
    private let seconds: Double
    private let minimumCount: Int
    private var expectedRate: Double

    /// - Parameter expectedRate: Calls per second. With 0, the first run makes `minimumCount` calls.
    package init(seconds: Double, minimumCount: Int, expectedRate: Double = 0) {
        self.seconds = seconds
        self.minimumCount = minimumCount
        self.expectedRate = expectedRate
    }

    /// Repeats `body` with more calls until one run is long enough, and returns the result of that run.
    package mutating func run<Value>(rate: (Value) -> Double, _ body: (_ count: Int) throws -> Value) rethrows -> Value
    {
        while true {
            // The margin saves most repetitions.
            let count = max(Int(expectedRate * seconds * 1.2) + 1, minimumCount)
            let value = try body(count)
            expectedRate = rate(value)
            if Double(count) >= expectedRate * seconds { return value }
        }
    }
}
