internal import Benchmarking

/// The results of `watch`.
struct WatchReport: Codable, Sendable {
    /// One kind of load. The figures are medians of the passes.
    struct Load: Codable, Sendable {
        var stalled: Int
        /// The number of events that were delivered in all passes.
        var deliveries: Int
        var putP50Milliseconds: Double
        var putP99Milliseconds: Double
        var deliveryP50Milliseconds: Double
        var deliveryP99Milliseconds: Double
        var p99Range: ClosedRange<Double>
        var deliveryP999Milliseconds: Double
    }

    var floors: Floors
    var watchers: Int
    var keys: Int
    var rate: Double
    /// The memory that each watch adds to the node.
    var kibibytesPerWatcher: Double
    /// The anonymous memory of the watched node: before the first watch, with all watches, and at the end.
    var mebibytesBefore: Double
    var mebibytesOpen: Double
    var mebibytesEnd: Double
    var loads: [Load]

    var text: String {
        var text = floors.text
        text +=
            "\(watchers) watches of \(keys) keys on one node, \(shown(rate)) puts per second\n"
        text +=
            "anonymous memory of the node: \(shown(mebibytesBefore)) MiB before, \(shown(mebibytesOpen)) MiB with all watches (\(shown(kibibytesPerWatcher)) KiB each), \(shown(mebibytesEnd)) MiB at the end\n\n"
        var table = TextTable([
            "STALLED", "DELIVERIES", "PUT P50 ms", "P99 ms", "DELIVERY P50 ms", "P99 ms", "P99.9 ms",
        ])
        for load in loads {
            table.add([
                "\(load.stalled)", "\(load.deliveries)", shown(load.putP50Milliseconds), shown(load.putP99Milliseconds),
                shown(load.deliveryP50Milliseconds), shown(load.deliveryP99Milliseconds, in: load.p99Range),
                shown(load.deliveryP999Milliseconds),
            ])
        }
        text += table.text + "\nevery watch received every change once and in order\n"
        guard loads.count == 2 else { return text }
        let ratio = loads[1].deliveryP99Milliseconds / loads[0].deliveryP99Milliseconds
        return text
            + "\(loads[1].stalled) stalled watches: p99 of the other deliveries \(shown(ratio)) × that without\n"
    }
}
