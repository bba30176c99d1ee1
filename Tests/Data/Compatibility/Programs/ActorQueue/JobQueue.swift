import RaftActors

/// Any number of named queues. The notices appear in `raft-dev/node-*.log`.
///
///     JobQueueExample dev
///     JobQueueExample add laundry wash iron --delay 5
///     JobQueueExample work laundry
@main
enum JobQueue: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Jobs.self]
    static let commands: [any ParsableCommand.Type] = [Add.self, Work.self]
    static func allows(_ call: ActorCall) -> Bool { true }

    static func run(on host: ActorHost<JobQueue>) async {
        host.onEffect(of: Jobs.self) { effect, queue, key, _ in
            if case .finished(let ticket) = effect { print("notice \(key): \(ticket.text) is finished in \(queue)") }
        }
    }

    struct Add: AsyncParsableCommand {
        @Argument var queue: String
        @Argument var texts: [String]
        @Option(help: "The seconds until the jobs are due.") var delay: UInt32 = 0

        func run() async throws {
            try await withActorClient(JobQueue.self) { service in
                let jobs = service.actor(Jobs.self, queue)
                for text in texts {
                    let job = try await jobs.send(Jobs.Add(text: text, delay: .seconds(delay)), timeout: .seconds(60))
                    print("added \(text) as job \(job)")
                }
            }
        }
    }

    struct Work: AsyncParsableCommand {
        @Argument var queue: String

        func run() async throws {
            try await withActorClient(JobQueue.self) { service in
                let jobs = service.actor(Jobs.self, queue)
                while true {
                    try await jobs.until(Jobs.HasWork()) { $0 }
                    // After an error the job returns to the queue by itself.
                    guard let ticket = try? await jobs.send(Jobs.Take(time: .seconds(5))) else { continue }
                    print("took \(ticket.text), attempt \(ticket.attempt)")
                    if (try? await jobs.send(Jobs.Finish(ticket: ticket))) == .finished {
                        print("finished \(ticket.text)")
                    }
                }
            }
        }
    }
}
