/// What one process tells another in a ``HoldExchange``.
struct HoldReport: Hashable, Sendable {
    var generation: UInt64
    var release: HoldRules.Release
    /// The numbers of all shared holds.
    var held: [UInt64]
    /// The holds that the receiver lacks, and those that it has although they have ended.
    var news: [Trap]

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(generation)
        bytes.put(release.build)
        bytes.append(release.isVersionInForce ? 1 : 0)
        bytes.put(UInt32(held.count))
        for number in held { bytes.put(number) }
        bytes.put(counted: Trap.encode(news))
        return bytes
    }
}

extension HoldReport {
    /// Later releases may append fields.
    init(decoding bytes: [UInt8]) throws(RaftError) {
        var rest = ByteReader(bytes[...], of: "report of holds")
        generation = try rest.take(UInt64.self)
        release = HoldRules.Release(build: try rest.takeText(), isVersionInForce: try rest.take(UInt8.self) != 0)
        held = []
        for _ in 0..<(try rest.take(UInt32.self)) { held.append(try rest.take(UInt64.self)) }
        news = try Trap.decode(Array(try rest.takeCounted()))
        // A place is the promise of the member that has trapped.
        for at in news.indices { news[at].place = nil }
    }
}
