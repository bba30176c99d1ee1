internal import Foundation
internal import RaftRuntime

@main
enum ActorBenchmark {
    static let usage = """
        usage: actor-benchmark COMMAND [N]

          instructions [4096]       of a typed message and a Codable enum, through a host's client; needs valgrind and strip
          node-instructions [4096]  the same, proposed at the leader's replica, without routing and sessions
          growth [20000]            a message and a snapshot beside N and ten times as many timers or keys, and beside watchers
          memory [250000]           the bytes of an idle actor, on one host with N actors
          messages [10000000]       processor time and memory for N messages between actors, at three host processes; needs Linux
          rate [3]                  messages and raw commands a second on three hosts, for N seconds each
          table [300]               actors beside another build and NATS, in about N seconds; needs Linux
            --baseline PATH         this program, built with another version of the library; for 0.4.0, without `messages`
            --nats PATH             the program of Peers/nats.go; it needs nats-server in PATH
            --actors 1000000        the actors of the large host; 0 leaves out its rows
            --port 22100            listen on the 33 ports above this one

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
        // The process that runs under valgrind.
        if arguments.count == 3, let work = Instructions.Work(rawValue: arguments[0]), let count {
            return try await Instructions(site: Site(path: arguments[2])).perform(work, count)
        }
        if arguments.count == 2, arguments[0] == "step" { return try await Step(json: arguments[1]).perform() }
        guard arguments.first == "table" || arguments.count <= 2 && count ?? 1 > 0 else { throw Failure(usage) }
        let site = Site(path: "actor-benchmark-\(UUID())")
        defer { try? FileManager.default.removeItem(atPath: site.path) }
        try site.prepare()
        switch arguments.first {
        case "instructions": try Instructions(site: site).compare(.message, with: .enumCase, count ?? 4096)
        case "node-instructions":
            try Instructions(site: site).compare(.messageAtNode, with: .enumCaseAtNode, count ?? 4096)
        case "growth": try await Growth(path: site.path, count: count ?? 20_000).measure()
        case "memory": try await Memory(site: site).measure(actorCount: count ?? 250_000)
        case "messages": try await Messages(site: site).measure(messageCount: count ?? 10_000_000)
        case "rate": try await Rate(site: site, duration: .seconds(count ?? 3)).compare()
        case "table": try Table(site: site, arguments: arguments.dropFirst()).measure()
        default: throw Failure(usage)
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
