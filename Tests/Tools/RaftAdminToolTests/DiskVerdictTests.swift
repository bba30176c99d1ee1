import ArgumentParser
import Raft
import RaftStorage
import TestSupport
import Testing

@testable import RaftAdminTool

@Suite("Rating a disk")
struct DiskVerdictTests {
    private static func verdict(usual: Int64, longest: Int64, timeout: Duration = .seconds(1)) -> DiskVerdict {
        var syncs = LatencyHistogram()
        for _ in 0..<999 { syncs.record(usual * 1_000_000) }
        syncs.record(longest * 1_000_000)
        return DiskVerdict(syncs: syncs, electionTimeout: timeout)
    }

    @Test(
        "The rating depends on the usual sync time, of which an election needs four, and on the longest",
        arguments: [
            (1, 20, DiskVerdict.Fitness.fit), (99, 499, .fit), (110, 120, .doubtful), (1, 600, .doubtful),
            (1, 1000, .unfit), (260, 270, .unfit),
        ] as [(Int64, Int64, DiskVerdict.Fitness)])
    func verdicts(usual: Int64, longest: Int64, fitness: DiskVerdict.Fitness) {
        #expect(Self.verdict(usual: usual, longest: longest).fitness == fitness)
    }

    @Test("A slow disk can be suitable with longer election timeouts, and the advice gives one that is")
    func advice() {
        #expect(Self.verdict(usual: 10, longest: 12, timeout: .milliseconds(20)).reason.contains("101 ms or more"))
        #expect(Self.verdict(usual: 10, longest: 12, timeout: .milliseconds(110)).fitness == .fit)
    }

    @Test("A disk is rated for the shortest election timeout that a leader derives by default")
    func timeout() throws {
        #expect(try CheckDisk.parse(["."]).electionTimeout.duration == Configuration(id: 1).timingBounds?.lowerBound)
    }

    @Test("Measuring a directory leaves nothing in it, and a missing directory is an error")
    func measured() throws {
        let directory = try TemporaryDirectory()
        let probe = try DiskProbe(in: directory.path, atMost: .milliseconds(20))
        #expect(probe.syncs.count > 0 && probe.bytesPerSecond > 0)
        #expect(try POSIXFileSystem().list(directory.path).isEmpty)
        #expect(throws: RaftError.self) { try DiskProbe(in: directory.path + "/no", atMost: .seconds(1)) }
    }
}
