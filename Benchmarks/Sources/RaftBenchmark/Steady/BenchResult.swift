/// What the benchmarks read from the output of `raft bench -o json`.
struct BenchResult: Decodable {
    struct Calls: Decodable {
        var done: Int
        var p50Nanoseconds: Double
        var p99Nanoseconds: Double
        var p999Nanoseconds: Double
        var maximumNanoseconds: Double

        enum CodingKeys: String, CodingKey {
            case done, p50Nanoseconds, p99Nanoseconds, maximumNanoseconds
            case p999Nanoseconds = "p99.9Nanoseconds"
        }
    }
    var donePerSecond: Double
    var all: Calls
    /// The numbers of failed calls.
    var unknown, nothingHappened: Int
}
