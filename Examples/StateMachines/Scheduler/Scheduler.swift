import RaftNodes

/// Gives the jobs of tenants to workers, and to another worker if one falls silent. A caller's certificate says who it is.
struct Scheduler: ReplicatedApplication, Codable {
    struct Job: Codable, Equatable {
        enum State: String, Codable { case queued, running, done }

        let id: Int
        let tenant: String
        let spec: String
        var state = State.queued
        var worker: String?
        /// Tells a worker's late result from that of its successor.
        var attempt = 0
    }

    enum Command: ReplicatedCommand, Codable {
        case submit(spec: String)
        /// Renews the caller's lease, and returns its job. It gets the next one if it has none.
        case claim
        case finish(job: Int, attempt: Int)
    }

    typealias EmittedEvent = Job
    /// A worker's lease.
    typealias Timer = String

    static let leaseTime = Duration.seconds(10)

    /// Those that are not done.
    private(set) var jobs: [Int: Job] = [:]
    /// The job of each worker that has one.
    private(set) var claims: [String: Int] = [:]
    /// Jobs whose workers fell silent. They go before the new ones.
    private var returned: [Int] = []
    private var submittedCount = 0
    private var startedCount = 0
    /// Nil before the first event.
    private(set) var position: EventPosition?

    var queuedCount: Int { jobs.count - claims.count }

    /// Returns the job that the command is about; nil if there is none for this worker.
    mutating func apply(_ command: Command, in context: inout Context) -> Job? {
        let caller = context.caller ?? "program"
        switch command {
        case .submit(let spec):
            submittedCount += 1
            return store(Job(id: submittedCount, tenant: caller, spec: spec), &context)
        case .claim:
            guard let job = claims[caller].flatMap({ jobs[$0] }) ?? start(by: caller, &context) else { return nil }
            context.setLease(caller, for: Self.leaseTime)
            return job
        case .finish(let id, let attempt):
            guard var job = jobs[id], job.worker == caller, job.attempt == attempt else { return nil }
            claims[caller] = nil
            context.cancelTimer(caller)
            job.state = .done
            return store(job, &context)
        }
    }

    mutating func fire(_ worker: String, in context: inout Context) {
        guard let id = claims.removeValue(forKey: worker), var job = jobs[id] else { return }
        job.state = .queued
        job.worker = nil
        returned.append(id)
        store(job, &context)
    }

    private mutating func start(by worker: String, _ context: inout Context) -> Job? {
        guard var job = jobs[returned.popLast() ?? startedCount + 1] else { return nil }
        startedCount = max(startedCount, job.id)
        claims[worker] = job.id
        job.state = .running
        job.worker = worker
        job.attempt += 1
        return store(job, &context)
    }

    @discardableResult
    private mutating func store(_ job: Job, _ context: inout Context) -> Job {
        jobs[job.id] = job.state == .done ? nil : job
        position = context.emit(job)
        return job
    }
}

/// A tenant's jobs that are not done, and the position from which events continue this answer.
struct OpenJobs: Query {
    struct Answer: Codable, Equatable {
        var jobs: [Scheduler.Job]
        var position: EventPosition
    }

    var tenant: String

    func answer(from scheduler: Scheduler) -> Answer {
        let jobs = scheduler.jobs.values.filter { $0.tenant == tenant }.sorted { $0.id < $1.id }
        return Answer(jobs: jobs, position: scheduler.position ?? .start)
    }
}

@main
extension Scheduler: NodeProgram {
    /// Only workers take jobs, and each tenant sees only its own.
    static var rules: ClientRules<Scheduler> {
        var rules = ClientRules<Scheduler>()
        rules.allowCommands { command, caller in
            if case .submit = command { true } else { caller.name.hasPrefix("worker") }
        }
        rules.allow(OpenJobs.self) { query, caller in query.tenant == caller.uri }
        rules.allowEvents { job, caller in job.tenant == caller.uri }
        return rules
    }

    static func configure(options: inout NodeOptions<Scheduler>, node: inout Configuration) {
        options.clients = rules
        options.gauges = { [StateGauge("jobs_queued", $0.queuedCount), StateGauge("jobs_running", $0.claims.count)] }
    }
}
