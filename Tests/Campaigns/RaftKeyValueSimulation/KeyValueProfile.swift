internal import Raft
internal import RaftCampaigns
internal import RaftKeyValueModel

/// The behaviour of the clients in a run, and the limits of the nodes for them. Drawn from the seed.
struct KeyValueProfile {
    var callerCount: Int
    var watcherCount: Int
    var holderCount: Int
    var keyCount: Int
    /// The time between an answer and the next call of a caller, in nanoseconds.
    var pause: ClosedRange<Int64>
    /// The lifetimes of leases, in milliseconds.
    var leaseTimes: ClosedRange<UInt64>
    var spreadsReads: Bool
    var forwardsWrites: Bool
    /// The approximate number of revisions in the history.
    var historyRevisions: UInt64
    /// The number of entries in a run of the index of the past.
    var indexRunCount: Int
    /// How many bytes a node sends ahead on a watch.
    var windowBytes: UInt64
    /// The maximum number of bytes in one message of a watch.
    var pageBytes: Int
    /// How often a node checks its watches and its history.
    var lookInterval: Duration
    /// How often a node checks leases. With a shorter interval, leases end closer to their expiry time.
    var leaseInterval: Duration
    /// The maximum pause of a watching client, in milliseconds. It can exceed the time that a node waits for a slow
    /// client, if the node checks often.
    var longPause: UInt64
    /// How many messages in 1000 between clients and nodes break their connection.
    var breaksPerMille: Int
    /// The maximum time between two outages of a connection between a client and a node, in nanoseconds. Nil for no
    /// outages.
    var outagePause: Int64?
    /// The duration of an outage, in nanoseconds.
    var outage: ClosedRange<Int64>

    init(seed: UInt64, isCalm: Bool) {
        var random = RandomSource(seed: seed)
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        callerCount = pick([1, 2, 3, 4])
        watcherCount = pick([1, 2, 4, 6])
        holderCount = pick([1, 2, 3])
        keyCount = pick([1, 3, 8])
        pause = pick([2_000_000...40_000_000, 5_000_000...100_000_000, 50_000_000...400_000_000])
        leaseTimes = pick([1000...1000, 1000...2500, 1500...4000])
        spreadsReads = random.next() % 3 == 0
        forwardsWrites = random.next() % 3 == 0
        historyRevisions = pick([5, 20, 100, 100_000])
        (windowBytes, pageBytes) = pick([(100, 120), (400, 300), (128 << 10, 256 << 10)])
        lookInterval = pick([.milliseconds(100), .milliseconds(300), .seconds(1), .seconds(5)])
        leaseInterval = .milliseconds(pick([20, 100, 500]))
        longPause = pick([2000, 12_000, 30_000])
        breaksPerMille = isCalm ? 0 : pick([0, 1, 5, 20])
        outagePause = isCalm ? nil : pick([nil, 500_000_000, 2_000_000_000])
        outage = pick([1_000_000...300_000_000, 50_000_000...3_000_000_000])
        indexRunCount = pick([1, 10, 4096])
    }

    /// The keys that all callers use. They have two different prefixes.
    func key(_ number: Int) -> [UInt8] { Array("\(number % 2 == 0 ? "a" : "b")/\(number)".utf8) }
    /// A key that only one caller uses.
    func mark(_ caller: Int) -> [UInt8] { Array("mark/\(caller)".utf8) }
    /// The keys that only one lease holder uses.
    func held(_ holder: Int, _ number: Int) -> [UInt8] { Array("held/\(holder)/\(number)".utf8) }

    /// A range with one key, with a common prefix, with some keys, or with all.
    func range(_ drawn: UInt64) -> KeyRange {
        let choice = drawn >> 8
        return switch drawn % 6 {
        case 0: KeyRange(key: key(Int(choice % UInt64(keyCount))))
        case 1: KeyRange(prefix: Array("a/".utf8))
        case 2: KeyRange(prefix: Array("held/".utf8))
        case 3: KeyRange(from: key(0), upTo: key(1))
        case 4: KeyRange(from: Array("b".utf8))
        default: KeyRange()
        }
    }

    var line: String {
        "\(callerCount) callers, \(watcherCount) watchers, \(holderCount) holders of leases of \(leaseTimes) ms; \(keyCount) keys; history of \(historyRevisions); watches \(windowBytes) bytes ahead, \(pageBytes) a message; checks every \(lookInterval), of leases every \(leaseInterval); pauses up to \(longPause) ms; \(breaksPerMille) of 1000 messages break a connection"
    }
}
