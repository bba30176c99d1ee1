/// What the benchmarks read from the output of `raft bench -o json`.
struct BenchResult: Decodable {
    struct Calls: Decodable {
        var done: Int
        var p50Nanoseconds: Double
        var p99Nanoseconds: Double
    }
    var donePerSecond: Double
    var all: Calls
}
