internal import Foundation
internal import RaftActors

@main
enum ActorBenchmark {
    static let usage = """
        usage: actor-benchmark COMMAND [N]

          calls [8] [1024,1]        increments at three host processes, for N seconds with each number of callers; needs Linux.
                                    It prints JSON. The variable GROUP_COUNT sets the number of groups
          crowd [1000000]           the restart, a message and the snapshots of one host with N actors; needs Linux
          memory [250000]           the bytes of an idle actor, on one host with N actors

        Data goes to a temporary folder in the current one. Hosts listen on 127.0.0.1:22101 to 22103.
        """

    static func main() async {
        do { try await run(Array(CommandLine.arguments.dropFirst())) } catch {
            FileHandle.standardError.write(Data("\(error)\n".utf8))
            exit(1)
        }
    }

    private static func run(_ arguments: [String]) async throws {
        let count = arguments.dropFirst().first.map { Int($0) ?? 0 }
        // A process that `calls` has started.
        if arguments.count == 3, arguments[0] == "host", let id = UInt64(arguments[1]) {
            return try await Remote(site: Site(path: arguments[2])).serve(NodeID(id))
        }
        let maximumArguments = arguments.first == "calls" ? 3 : 2
        guard arguments.count <= maximumArguments, count ?? 1 > 0 else { throw Failure(usage) }
        let site = Site(path: "actor-benchmark-\(UUID())")
        defer { try? FileManager.default.removeItem(atPath: site.path) }
        try site.prepare()
        switch arguments.first {
        case "calls":
            let callerCounts = arguments.count == 3 ? try numbers(arguments[2]) : [1024, 1]
            try await Remote(site: site).measure(callerCounts: callerCounts, for: .seconds(count ?? 8))
        case "crowd": try await Crowd(site: site, actorCount: count ?? 1_000_000).measure()
        case "memory": try await Memory(site: site).measure(actorCount: count ?? 250_000)
        default: throw Failure(usage)
        }
    }

    private static func numbers(_ list: String) throws -> [Int] {
        try list.split(separator: ",", omittingEmptySubsequences: false).map {
            guard let number = Int($0), (1...65_536).contains(number) else { throw Failure(usage) }
            return number
        }
    }
}

struct Failure: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}

func report(_ value: Double, digits: Int = 0, _ text: String) { print(String(format: "%10.\(digits)f ", value), text) }

/// Runs `count` tasks at once, and adds up their results.
func sum(ofTasks count: Int, _ body: @escaping @Sendable (Int) async throws -> Int) async throws -> Int {
    try await withThrowingTaskGroup { group in
        for task in 0..<count { group.addTask { try await body(task) } }
        return try await group.reduce(0, +)
    }
}
