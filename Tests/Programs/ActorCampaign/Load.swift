import RaftActors
import RaftPlatform

struct Load<Service: Release>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "load", abstract: "Call actors, and print a line for each call. Any error ends it.",
            discussion: """
                The columns: actor, start and end in microseconds of the monotonic clock, token (0 for a read), delay of the \
                timer, and the four totals of the reply.
                """)
    }

    enum Mode: String, CaseIterable, ExpressibleByArgument { case fill, mix, scan }

    @Argument(help: "Send each actor one message, make random calls, or read each actor.") var mode: Mode
    @Option(help: "The number of actors.") var actors: Int
    @Option(help: "The number of actors that get half of the random calls.") var busyActors = 64
    @Option(help: "The number of calls at a time.") var tasks = 64
    @Option(help: "One of this many messages sets a timer.") var timerEvery = 4
    @Option(help: "The longest delay of a timer, in milliseconds.") var delay = 20_000
    @Option(help: "The longest pause after a random call, in milliseconds.") var pause = 0
    @Option(help: "The limit for each call, in seconds.") var timeout = 120
    @Option(help: "The random calls end when this file exists.") var stopFile = "stop"

    func run() async throws {
        var options = RaftClientOptions()
        options.timeout = .seconds(timeout)
        try await withActorClient(Service.self, options: options) { client in
            try await withThrowingDiscardingTaskGroup { group in
                for task in 0..<tasks {
                    group.addTask {
                        if mode == .mix { try await mix(client) } else { try await sweep(from: task, client) }
                    }
                }
            }
        }
    }

    private func mix(_ client: ActorClient<Service>) async throws {
        while access(stopFile, F_OK) != 0 {
            let actor = Int.random(in: 0..<(Bool.random() ? min(busyActors, actors) : actors))
            print(try await call(actor, sends: Int.random(in: 0..<3) > 0, client))
            if pause > 0 { try await Task.sleep(for: .milliseconds(Int.random(in: 0...pause))) }
        }
    }

    private func sweep(from first: Int, _ client: ActorClient<Service>) async throws {
        var lines = ""
        for actor in stride(from: first, to: actors, by: tasks) {
            lines += try await call(actor, sends: mode == .fill, client) + "\n"
        }
        print(lines, terminator: "")
    }

    private func call(_ actor: Int, sends: Bool, _ client: ActorClient<Service>) async throws -> String {
        let token = sends ? Int.random(in: 1..<(1 << 36)) : 0
        let delay = sends && Int.random(in: 0..<timerEvery) == 0 ? Int.random(in: 1...self.delay) : 0
        let (id, start) = (String(actor), microseconds())
        let reply = try await sends ? Service.add(token, delay: delay, to: id, client) : Service.read(id, client)
        let totals = "\(reply.count) \(reply.sum) \(reply.pendingCount) \(reply.firedSum)"
        return "\(id) \(start) \(microseconds()) \(token) \(delay) \(totals)"
    }
}

/// Unlike Swift's instants, these can be compared between processes.
private func microseconds() -> Int {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return time.tv_sec * 1_000_000 + time.tv_nsec / 1000
}
