internal import Benchmarking
internal import Foundation
internal import Raft

/// Runs all series of `durable`. Each round has its own cluster and includes every series.
struct DurableRun {
    let counts: [Int]
    let callers: [Callers]
    let work: [DurableReport.Work]
    let seconds: Double
    let valueSize: Int
    let directory: String
    let peers: [Peer]

    private struct Key: Hashable {
        var work: DurableReport.Work
        var callers: Callers
        var clients: Int
    }
    private struct Rates {
        var perSecond: [Double] = []
        var cpu: [Double] = []
        var syncs: [Double] = []
        /// One list for each peer.
        var theirs: [[Double]]
    }

    func report(rounds: Int) async throws -> DurableReport {
        let certificates = try DurableCluster.certificates(in: directory)
        var floors: [Floors] = []
        var rates: [Key: Rates] = [:]
        let keys = work.flatMap { work in
            callers.flatMap { callers in counts.map { Key(work: work, callers: callers, clients: $0) } }
        }
        for round in 1...rounds {
            floors.append(
                try Floors.measure(
                    in: directory, certificate: certificates[0].certificate, key: certificates[0].key,
                    authority: certificates[0].authority))
            Output.note("round \(round) of \(rounds)")
            let cluster = try await DurableCluster(certificates, in: "\(directory)/\(round)")
            do {
                for key in keys {
                    var found = rates[key] ?? Rates(theirs: peers.map { _ in [] })
                    try await measure(key, of: cluster, into: &found)
                    if key.work == .write { try measurePeers(clients: key.clients, into: &found) }
                    rates[key] = found
                }
            } catch {
                await cluster.stop()
                throw error
            }
            await cluster.stop()
        }
        // The baselines of the median round, all from the same measurement.
        func least(_ floors: Floors) -> Double {
            ((floors.fdatasync.p50Milliseconds ?? 0) + (floors.tlsRoundTrip.p50Milliseconds ?? 0)) / 1000
        }
        floors.sort { least($0) < least($1) }
        let floor = floors[floors.count / 2]
        return DurableReport(
            valueSize: valueSize, floors: floor,
            series: keys.map { key in
                let found = rates[key]!
                let rate = median(found.perSecond)
                return DurableReport.Series(
                    work: key.work, clients: key.clients, callers: key.callers, callsPerSecond: rate,
                    rateRange: extremes(found.perSecond),
                    cpuMicrosecondsPerCall: median(found.cpu), syncsPerCall: median(found.syncs),
                    floorRatio: key.clients == 1 && key.work == .write ? least(floor) * rate : nil,
                    peers: key.work == .write
                        ? zip(peers, found.theirs).map { PeerFigures($0, rates: $1, ours: rate) } : [])
            })
    }

    /// Measures one series. As for the peers, a warm-up of a tenth of the time comes first.
    private func measure(_ key: Key, of cluster: DurableCluster, into rates: inout Rates) async throws {
        let crowd = Crowd(clients: key.clients, callers: key.callers)
        let calls = Calls(
            count: max(200 / key.clients, 20), command: Noted.Command(size: valueSize), reads: key.work == .read)
        _ = try await crowd.run(calls, of: cluster.leader, on: cluster.loop, forAtLeast: seconds / 10)
        let before = Program.processorTime()
        let syncs = cluster.leaderSyncs
        let (count, elapsed) = try await crowd.run(calls, of: cluster.leader, on: cluster.loop, forAtLeast: seconds)
        rates.cpu.append((Program.processorTime() - before) * 1e6 / count)
        rates.syncs.append(Double(cluster.leaderSyncs - syncs) / count)
        rates.perSecond.append(count / elapsed)
    }

    private func measurePeers(clients: Int, into rates: inout Rates) throws {
        for (place, peer) in peers.enumerated() {
            let data = directory + "/peer"
            defer {
                try? FileManager.default.removeItem(atPath: data)
                // So that no one waits for another's data.
                sync()
            }
            sync()
            rates.theirs[place].append(
                try peer.commandsPerSecond(
                    Peer.Load(clients: clients, seconds: seconds, valueSize: valueSize, directory: data)))
        }
    }
}
