import Foundation
import RaftActors

/// The program of `.ci/campaigns/restarts`: `RestartCampaign SECONDS SEED PORT`, in a folder with certificates.
///
/// It runs rounds until the time is over, and at least two of each kind of cluster.
@main
enum RestartCampaign {
    static func main() async throws {
        let numbers = CommandLine.arguments.dropFirst().compactMap { Int($0) }
        guard numbers.count == 3 else { fail("usage: RestartCampaign SECONDS SEED PORT") }
        let end = ContinuousClock.now + .seconds(numbers[0])
        Chance.seed(numbers[1])
        let site = Site(port: numbers[2])
        var descriptorCount: Int?
        var unproven: Set<String> = ["memory", "nodes", "hosts"]
        for pass in 1... {
            let clusters: [(String, any Cluster)] = [
                ("memory", MemoryCluster()), ("nodes", NodeCluster(site: site)), ("hosts", HostCluster(site: site)),
            ]
            for (name, cluster) in clusters {
                try site.emptyDirectories()
                let ledger = await Round(cluster: cluster).run()
                try FileHandle.standardOutput.write(contentsOf: Data("\(name): \(ledger.summary)\n".utf8))
                if ledger.hasAcknowledgedWrite { unproven.remove(name) }
                if let descriptorCount { try await checkDescriptors(against: descriptorCount) }
            }
            // The first pass opens what a process keeps, such as the timers of Dispatch.
            descriptorCount = try min(descriptorCount ?? .max, descriptors().count)
            if pass > 1, .now > end { break }
        }
        if !unproven.isEmpty { fail("no write has succeeded, so the run proves nothing about \(unproven.sorted())") }
    }

    private static func descriptors() throws -> [String] {
        let files = FileManager.default
        return try files.contentsOfDirectory(atPath: "/dev/fd").compactMap {
            try? files.destinationOfSymbolicLink(atPath: "/dev/fd/\($0)")
        }
    }

    /// A thread may close its descriptors shortly after its node has stopped.
    private static func checkDescriptors(against count: Int) async throws {
        for _ in 0..<300 {
            if try descriptors().count <= count { return }
            try await Task.sleep(for: .milliseconds(100))
        }
        fail("descriptors have leaked: \(count) were open after the first rounds, and now these: \(try descriptors())")
    }
}

/// Ends the process at once, because a failed round may never end.
func fail(_ reason: String) -> Never {
    try? FileHandle.standardError.write(contentsOf: Data("FAILED: \(reason)\n".utf8))
    _exit(1)
}
