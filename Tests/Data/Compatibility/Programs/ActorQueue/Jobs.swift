import RaftActors

/// A job queue with delayed jobs and visibility timeouts, and a notice for each finished job.
struct Jobs: ReplicatedActor {
    static let kind = "jobs"
    static let messages: [any ActorMessage<Self>.Type] = [Add.self, Take.self, Finish.self]
    static let queries: [any ActorQuery<Self>.Type] = [HasWork.self]

    /// A job in the hands of a worker. `attempt` tells this worker from one whose time ran out.
    struct Ticket: Codable, Equatable {
        var job: Int
        var attempt = 0
        var text: String
    }
    enum Timer: Codable, Hashable { case offer(job: Int) }
    enum Effect: Codable, Equatable { case finished(Ticket) }

    private var lastJob = 0
    private var open: [Int: Ticket] = [:]
    /// The jobs that wait for a worker, by their position in the queue.
    private var ready: [Int: Int] = [:]
    private var head = 0

    mutating func fire(_ timer: Timer, in context: inout Context) {
        if case .offer(let job) = timer { ready[head + ready.count] = job }
    }

    struct Add: ActorMessage {
        static let name = "add"
        var text: String
        var delay: Duration

        /// Returns the number of the job.
        func apply(to jobs: inout Jobs, in context: inout Jobs.Context) -> Int {
            jobs.lastJob += 1
            jobs.open[jobs.lastJob] = Ticket(job: jobs.lastJob, text: text)
            context.setTimer(.offer(job: jobs.lastJob), after: delay)
            return jobs.lastJob
        }
    }

    struct Take: ActorMessage {
        static let name = "take"
        /// After this time the job is offered again.
        var time: Duration

        /// Returns nil if no job is due.
        func apply(to jobs: inout Jobs, in context: inout Jobs.Context) -> Ticket? {
            guard let job = jobs.ready.removeValue(forKey: jobs.head) else { return nil }
            jobs.head += 1
            jobs.open[job]?.attempt += 1
            context.setTimer(.offer(job: job), after: time)
            return jobs.open[job]
        }
    }

    struct Finish: ActorMessage {
        static let name = "finish"
        enum Reply: Codable { case finished, notHeld }
        var ticket: Ticket

        func apply(to jobs: inout Jobs, in context: inout Jobs.Context) -> Reply {
            let timer = Timer.offer(job: ticket.job)
            guard jobs.open[ticket.job] == ticket, ticket.attempt > 0, context.dueTime(of: timer) != nil else {
                return .notHeld
            }
            jobs.open[ticket.job] = nil
            context.cancelTimer(timer)
            context.request(.finished(ticket))
            return .finished
        }
    }

    struct HasWork: ActorQuery {
        static let name = "has-work"
        func answer(from jobs: Jobs) -> Bool { !jobs.ready.isEmpty }
    }
}
