package import Raft

extension RandomSource {
    /// One of the values, which must not be empty. Unlike `randomElement(using:)`, it gives a seed the same choice with
    /// every version of Swift.
    package mutating func pick<Value>(_ values: [Value]) -> Value { values[Int(next() % UInt64(values.count))] }
}
