internal import RaftClient

/// The results of a benchmark, as text or JSON.
package struct BenchReport: Sendable {
    let plan: BenchPlan
    package let tally: BenchTally
    package let elapsed: Duration
    /// The number of calls that were due before the end but never made, because all clients were busy. Zero without a
    /// rate.
    let overdueCount: Int

    private var seconds: Double { max(Double(elapsed.nanoseconds) / 1e9, 1e-9) }
    private var throughput: Double { Double(tally.doneCount) / seconds }

    /// A one-line description of the run.
    package var title: String {
        let clients = plan.clientCount == 1 ? "1 client" : "\(plan.clientCount) clients"
        return "\(plan.workload.rawValue): \(clients), \(plan.keyCount) keys"
    }

    package func text(color: Bool) -> String {
        let pace =
            plan.rate.map {
                "\(LatencyHistogram.number($0)) calls a second, latencies measured from when each call was due"
            }
            ?? "each client makes its next call when it gets its answer"
        var table = Table(["CALL", "DONE"] + LatencyHistogram.shares.map { $0.name.uppercased() } + ["MAX"])
        var rows = BenchCall.allCases.compactMap { call in tally.latencies[call].map { (call.rawValue, $0) } }
        if rows.count > 1 { rows.append(("all", tally.all)) }
        for (name, latencies) in rows {
            let times = LatencyHistogram.shares.map { latencies.percentile($0.share) } + [latencies.maximum]
            table.add([.init(name), .init("\(latencies.count)")] + times.map { .init(LatencyHistogram.shown($0)) })
        }
        var text = "\(title); \(pace)\n"
        text +=
            "\(tally.doneCount) done in \(LatencyHistogram.number(seconds)) s, \(LatencyHistogram.number(throughput)) a second\n"
        if !rows.isEmpty { text += table.text(color: color) }
        if tally.failedSwapCount > 0 {
            text += "\(tally.failedSwapCount) of the cas calls found another value, and changed nothing\n"
        }
        if overdueCount > 0 { text += "\(overdueCount) calls were due but never made, because all clients were busy\n" }
        for (code, count) in errors {
            let meaning = code == .outcomeUnknown ? "may have been applied" : "nothing happened"
            text += "\(count) failed, \(code) (\(meaning)), such as: \(tally.messages[code] ?? "")\n"
        }
        return text
    }

    private var errors: [(key: RaftClientError.Code, value: Int)] {
        tally.errorCounts.sorted { "\($0.key)" < "\($1.key)" }
    }

    package var json: JSON {
        func times(_ latencies: LatencyHistogram) -> JSON {
            .object(
                [.init("done", .number(UInt64(latencies.count)))]
                    + LatencyHistogram.shares.map {
                        .init("\($0.name)Nanoseconds", .number(latencies.percentile($0.share)))
                    }
                    + [.init("maximumNanoseconds", .number(latencies.count > 0 ? latencies.maximum : nil))])
        }
        let calls = BenchCall.allCases.compactMap { call in
            tally.latencies[call].map { JSON.Field(call.rawValue, times($0)) }
        }
        return .object([
            .init("workload", .string(plan.workload.rawValue)), .init("clients", .number(UInt64(plan.clientCount))),
            .init("keys", .number(UInt64(plan.keyCount))), .init("keyBytes", .number(UInt64(plan.keySize))),
            .init("valueBytes", .number(UInt64(plan.valueSize))),
            .init("elapsedNanoseconds", .number(UInt64(max(elapsed.nanoseconds, 0)))),
            .init("donePerSecond", .number(UInt64(throughput.rounded()))), .init("all", times(tally.all)),
            .init("calls", .object(calls)), .init("failedSwaps", .number(UInt64(tally.failedSwapCount))),
            .init("overdue", .number(UInt64(overdueCount))),
            .init("unknown", .number(UInt64(tally.unknownCount))),
            .init("nothingHappened", .number(UInt64(tally.nothingHappenedCount))),
            .init("errors", .object(errors.map { .init("\($0.key)", .number(UInt64($0.value))) })),
        ])
    }

}
