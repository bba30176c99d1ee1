import RaftNodes

/// A job queue with delayed jobs and visibility timeouts, and a notice for each finished job.
struct Jobs: ReplicatedApplication, Codable {
    /// A job in the hands of a worker. `attempt` tells this worker from one whose time ran out.
    struct Ticket: ReplicatedOutput, Codable, Equatable {
        var job: UInt64
        var attempt = 0
        var text: String
    }
    enum Command: ReplicatedCommand, Codable {
        case add(String, delay: Duration)
        case take(for: Duration)
        case finish(Ticket)
    }
    enum Timer: Codable, Hashable { case offer(job: UInt64) }
    enum Effect: Codable, Equatable { case finished(Ticket) }

    private(set) var open: [UInt64: Ticket] = [:]
    /// The jobs that wait for a worker, by their position in the queue.
    private var ready: [Int: UInt64] = [:]
    private var head = 0

    /// Returns the job that was added, taken or finished; nil if there is none to take, or the ticket is out of date.
    mutating func apply(_ command: Command, in context: inout Context) -> Ticket? {
        switch command {
        case .add(let text, let delay):
            let job = context.entry.index.rawValue
            open[job] = Ticket(job: job, text: text)
            context.setTimer(.offer(job: job), after: delay)
            return open[job]
        case .take(let time):
            guard let job = ready.removeValue(forKey: head) else { return nil }
            head += 1
            open[job]?.attempt += 1
            context.setTimer(.offer(job: job), after: time)
            return open[job]
        case .finish(let ticket):
            let timer = Timer.offer(job: ticket.job)
            guard open[ticket.job] == ticket, ticket.attempt > 0, context.dueTime(of: timer) != nil else { return nil }
            open[ticket.job] = nil
            context.cancelTimer(timer)
            context.request(.finished(ticket))
            return ticket
        }
    }

    mutating func fire(_ timer: Timer, in context: inout Context) {
        if case .offer(let job) = timer { ready[head + ready.count] = job }
    }

    struct HasWork: Query {
        func answer(from jobs: Jobs) -> Bool { !jobs.ready.isEmpty }
    }
}
