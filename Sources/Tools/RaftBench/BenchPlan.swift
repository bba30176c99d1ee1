internal import ArgumentParser
internal import Raft
internal import RaftClient

package enum BenchWorkload: String, ExpressibleByArgument, CaseIterable {
    case put, get, mixed
}

/// The kind of a call.
package enum BenchCall: CaseIterable {
    case get, put, cas

    /// Not a real raw value, which would be hashed for every call.
    var rawValue: String { "\(self)" }
}

/// The parameters of a benchmark, and the generator of its keys and values.
///
/// Keys and values are handled as numbers, and converted to bytes only when they are sent.
package struct BenchPlan: Sendable {
    package enum Limit: Hashable, Sendable {
        case total(Int)
        case time(Duration)
    }

    package var workload = BenchWorkload.mixed
    package var clientCount = 16
    package var limit = Limit.time(.seconds(10))
    package var keyCount = 1000
    package var keySize = 16
    package var valueSize = 128
    package var hasRandomValues = false
    /// The share of gets among all calls.
    package var readRatio = 0.5
    /// The share of compare-and-swaps among the writes.
    package var casRatio = 0.0
    package var reads = Consistency.linearizable
    /// Calls per second; nil means that each client makes its next call when it gets its answer.
    package var rate: Double?
    /// The prefix of this run's keys. Empty if the keys of earlier runs may be used again.
    package var tag = ""

    package init() {}

    /// Checks the ranges of all parameters, and that they fit together.
    package func check() throws(ArgumentProblem) {
        guard (1...10_000).contains(clientCount) else { throw .init("--clients \(clientCount): must be 1 to 10000") }
        switch limit {
        case .total(let count): guard count >= 1 else { throw .init("--total \(count): at least 1") }
        case .time: break
        }
        guard (1...10_000_000).contains(keyCount) else { throw .init("--keys \(keyCount): must be 1 to 10000000") }
        let least = tag.utf8.count + String(keyCount - 1).utf8.count
        guard (least...511).contains(keySize) else {
            throw .init("--key-size \(keySize): \(keyCount) keys need \(least) to 511 bytes\(tagNote)")
        }
        guard (Self.serialSize...(64 << 20)).contains(valueSize) else {
            throw .init(
                "--value-size \(valueSize): at least \(Self.serialSize) bytes, for the number that makes each value unique, and at most 64 MiB"
            )
        }
        for (name, ratio) in [("--read-ratio", readRatio), ("--cas-ratio", casRatio)] {
            guard (0...1).contains(ratio) else { throw .init("\(name) \(ratio): must be 0 to 1") }
        }
        if let rate {
            guard rate >= 0.001, rate <= 10_000_000 else {
                throw .init("--rate \(rate): 0.001 to 10000000 calls a second")
            }
        }
    }

    private var tagNote: String {
        tag.isEmpty ? "" : ", including \(tag.utf8.count) for the prefix of a run with --history"
    }

    // MARK: Calls

    func nextCall(_ random: inout RandomSource) -> BenchCall {
        switch workload {
        case .put: .put
        case .get: .get
        case .mixed:
            Self.isHit(readRatio, &random) ? .get : Self.isHit(casRatio, &random) ? .cas : .put
        }
    }

    private static func isHit(_ share: Double, _ random: inout RandomSource) -> Bool {
        Double(random.next() >> 11) / Double(1 << 53) < share
    }

    /// The time after the start at which the call with this number is due; nil without a rate. The first call has
    /// number 0.
    func dueTime(_ number: Int) -> Duration? { rate.map { .seconds(1) * (Double(number) / $0) } }

    // MARK: Keys and values

    func key(_ number: Int) -> String {
        let digits = String(number)
        return tag + String(repeating: "0", count: keySize - tag.utf8.count - digits.utf8.count) + digits
    }

    /// The bytes of ``key(_:)``.
    func keyBytes(_ number: Int) -> [UInt8] {
        var key = [UInt8](repeating: UInt8(ascii: "0"), count: keySize)
        if !tag.isEmpty { key.replaceSubrange(..<tag.utf8.count, with: tag.utf8) }
        var (rest, position) = (number, keySize)
        while rest > 0 {
            position -= 1
            key[position] += UInt8(rest % 10)
            rest /= 10
        }
        return key
    }

    /// Whether the plan includes compare-and-swaps.
    package var hasSwaps: Bool { workload == .mixed && casRatio > 0 }

    /// The number of digits of a serial number, enough for every call of a run.
    static let serialSize = 12

    /// A unique value for each write: its serial number, padded with dots or random bytes.
    func value(_ serial: UInt64) -> [UInt8] {
        var value = hasRandomValues ? randomBytes(serial) : [UInt8](repeating: UInt8(ascii: "."), count: valueSize)
        // The same digits as `shown(_:)`, without allocating a string for each call.
        var rest = serial
        for position in (0..<Self.serialSize).reversed() {
            value[position] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
        return value
    }

    /// Generated once, so that a value costs only a copy. Longer than the window in which compression finds repetitions.
    private static let randomPool: [UInt8] = {
        var random = RandomSource(seed: 0)
        return (0..<1 << 20).map { _ in random.next() }.withUnsafeBytes(Array.init)
    }()

    /// Consecutive serial numbers get consecutive parts of the pool.
    private func randomBytes(_ serial: UInt64) -> [UInt8] {
        let pool = Self.randomPool
        var start = Int(serial &* UInt64(valueSize) % UInt64(pool.count))
        var bytes: [UInt8] = []
        bytes.reserveCapacity(valueSize)
        while bytes.count < valueSize {
            bytes += pool[start...].prefix(valueSize - bytes.count)
            start = 0
        }
        return bytes
    }

    static func shown(_ serial: UInt64) -> String {
        let digits = String(serial)
        return String(repeating: "0", count: max(0, serialSize - digits.utf8.count)) + digits
    }

    /// The serial number of the write that wrote this value; nil if the value is not exactly one of this plan's.
    func serial(of value: [UInt8]) -> UInt64? {
        guard value.count == valueSize, let serial = UInt64(String(decoding: value[..<Self.serialSize], as: UTF8.self)),
            value == self.value(serial)
        else { return nil }
        return serial
    }
}
