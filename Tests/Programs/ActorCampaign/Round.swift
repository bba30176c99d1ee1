import Foundation
import RaftActors

/// The check of `raft-chaos operator`.
struct Round<Service: Release>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "round",
            abstract:
                "Send each actor some messages. Fails unless each reply counts all of them, and those of earlier rounds."
        )
    }

    @Option(help: "The number of actors.") var actors = 128
    @Option(help: "The number of messages for each.") var messages = 4

    func run() async throws {
        let file = "rounds"
        let before = (try? String(contentsOfFile: file, encoding: .utf8)).flatMap { Int($0) } ?? 0
        var options = RaftClientOptions()
        options.timeout = .seconds(180)
        try await withActorClient(Service.self, options: options) { client in
            try await withThrowingDiscardingTaskGroup { group in
                for actor in 0..<actors {
                    group.addTask {
                        for count in before + 1...before + messages {
                            let reply = try await Service.add(count, delay: 0, to: "\(actor)", client)
                            guard (reply.count, reply.sum) == (count, count * (count + 1) / 2) else {
                                throw ValidationError(
                                    "actor \(actor) has \(reply.count) messages with the sum \(reply.sum), after \(count)"
                                )
                            }
                            try await Task.sleep(for: .milliseconds(100))
                        }
                    }
                }
            }
        }
        try "\(before + messages)".write(toFile: file, atomically: true, encoding: .utf8)
    }
}
