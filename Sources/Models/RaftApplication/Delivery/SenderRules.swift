internal import DequeModule
internal import Raft

/// Decides, for one term of a leader, which messages it sends and when it records that they have arrived. Pure.
///
/// Each route has at most one batch under way, so a slow receiver delays nobody else, and a flood of messages takes only a
/// part of the receiver's log.
struct SenderRules {
    struct Batch {
        let route: MessageRoute
        var deliveries: [Delivery] = []
    }

    /// What to do now.
    struct Step {
        var batches: [Batch] = []
        /// Propose these entries.
        var confirmations: [DeliveryEntry] = []
        /// Look again after this time, even if nothing is applied.
        var wake: Duration?
    }

    /// What this leader knows of a route. A new leader knows nothing, and begins with the oldest message.
    private struct Progress {
        var acknowledgement = Acknowledgement()
        var isSending = false
        /// Whether the receiver has last heard another generation of this group.
        var isTaken = false
        var failure: Failure?
        /// How many messages the last batch has delivered.
        var deliveredCount = 0
    }

    private struct Backlog {
        let route: MessageRoute
        let count: Int
        let bytes: Int
    }

    private struct Failure {
        let since: Instant
        let count: Int
        let reason: String
        let resumesAt: Instant
    }

    static let maximumBatch = SizeLimit(count: 256, bytes: 256 << 10)
    /// Batches grow from this size, because the receiver knows the cost of messages only once it has applied some.
    private static let smallBatchCount = 8
    /// One entry confirms all that has arrived in this time.
    static let confirmationInterval = Duration.milliseconds(100)
    private static let pauses = Duration.milliseconds(20)...Duration.seconds(1)
    /// An election at the receiver is no problem yet.
    private static let patience = Duration.seconds(10)
    /// How long another generation of this group must send nothing before this one takes its route. A remnant of a
    /// recovered group ends sooner.
    static let takeoverDelay = Duration.seconds(30)

    private let maximumCommandBytes: Int
    private var routes: [MessageRoute: Progress] = [:]
    private var confirmingCount = 0
    private var confirmsAt: Instant?
    private var wakesAt: Instant?
    /// A route that is at least half full.
    private var crowded: Backlog?

    init(maximumCommandBytes: Int) { self.maximumCommandBytes = maximumCommandBytes }

    /// - Parameters:
    ///   - applied: the last entry that has changed the state.
    ///   - mayConfirm: false during a pause for a backup.
    mutating func step(_ store: MessageStore, applied: LogIndex, now: Instant, mayConfirm: Bool = true) -> Step {
        var step = Step()
        var wake: Instant?
        var confirmations: [DeliveryEntry.Confirmation] = []
        crowded = nil
        for outbox in store.outboxes where !outbox.messages.isEmpty {
            let route = outbox.route
            if outbox.isHalfFull {
                crowded = Backlog(route: route, count: outbox.messages.count, bytes: outbox.byteCount)
            }
            var progress = routes[route] ?? Progress()
            progress.isTaken = progress.acknowledgement.isOfAnotherGeneration(than: outbox.progress.origin, at: applied)
            let arrived = Self.arrivedCount(in: outbox, progress, applied: applied)
            if arrived > 0, mayConfirm, confirmingCount == 0 {
                if let confirmsAt, now < confirmsAt {
                    wake = min(wake ?? confirmsAt, confirmsAt)
                } else {
                    confirmations.append(.init(route: route, last: outbox.position(at: arrived - 1)))
                }
            }
            guard arrived < outbox.messages.count, !progress.isSending else { continue }
            if let due = progress.failure?.resumesAt, now < due {
                wake = min(wake ?? due, due)
            } else {
                progress.isSending = true
                routes[route] = progress
                step.batches.append(Self.batch(of: outbox, from: arrived, progress, now: now))
            }
        }
        if !confirmations.isEmpty {
            step.confirmations = DeliveryEntry.confirming(confirmations, limit: maximumCommandBytes)
            confirmingCount = step.confirmations.count
            confirmsAt = now + Self.confirmationInterval
        }
        if let wake, wakesAt.map({ $0 <= now || wake < $0 }) ?? true {
            wakesAt = wake
            step.wake = wake - now
        }
        return step
    }

    private static func arrivedCount(in outbox: Outbox, _ progress: Progress, applied: LogIndex) -> Int {
        guard progress.acknowledgement.origin == outbox.progress.origin else { return 0 }
        guard progress.isTaken else { return outbox.count(through: progress.acknowledgement.last) }
        // The other generation has inherited the messages from before this one's recovery, too.
        let inherited = LogIndex(applied.rawValue - min(applied.rawValue, Acknowledgement.generationDistance))
        return outbox.count(through: MessagePosition(entry: LogID(term: 0, index: inherited)))
    }

    private static func batch(of outbox: Outbox, from first: Int, _ progress: Progress, now: Instant)
        -> Batch
    {
        var batch = Batch(route: outbox.route)
        var byteCount = 0
        let takesOver = progress.isTaken && now - (progress.failure?.since ?? now) >= takeoverDelay
        let limit =
            progress.isTaken ? 1 : min(max(2 * progress.deliveredCount, smallBatchCount), maximumBatch.count)
        for offset in first..<min(outbox.messages.count, first + limit) {
            let message = outbox.messages[offset]
            byteCount += message.bytes.count
            guard offset == first || byteCount <= maximumBatch.bytes else { break }
            batch.deliveries.append(
                Delivery(
                    route: batch.route, origin: outbox.progress.origin, round: progress.acknowledgement.round,
                    previous: outbox.position(at: offset - 1), entry: message.entry, isOldest: offset == 0,
                    takesOver: takesOver, message: message.bytes[...]))
        }
        return batch
    }

    /// Notes the end of a batch.
    mutating func ended(_ route: MessageRoute, _ result: Result<Acknowledgement, RaftError>, now: Instant) {
        guard let progress = routes[route] else { return }
        if case .success(let acknowledgement) = result, acknowledgement != progress.acknowledgement {
            let count = acknowledgement.last.number &- progress.acknowledgement.last.number
            routes[route] = Progress(
                acknowledgement: acknowledgement, deliveredCount: count <= Self.maximumBatch.count ? Int(count) : 0)
            return
        }
        let count = (progress.failure?.count ?? 0) + 1
        let pause = min(Self.pauses.lowerBound * (1 << min(count - 1, 16)), Self.pauses.upperBound)
        let refusal =
            progress.isTaken
            ? "it has messages from another generation of this group; this one follows after \(Self.takeoverDelay) without any"
            : "it has answered, but applied nothing"
        let failure = Failure(
            since: progress.failure?.since ?? now, count: count,
            reason: result.failure?.message.cut(toBytes: 300) ?? refusal, resumesAt: now + pause)
        routes[route] = Progress(acknowledgement: progress.acknowledgement, failure: failure)
    }

    /// Notes the end of an entry with confirmations, whatever its result.
    mutating func confirmed() { confirmingCount -= 1 }

    /// Notes that the wake for `time` has come. The clock may still show a little less.
    mutating func woke(for time: Instant) { if wakesAt == time { wakesAt = nil } }

    /// Why messages have been waiting for long, or that many wait; nil if neither.
    func problem(now: Instant) -> String? {
        let late = routes.compactMap { route, progress in
            progress.failure.flatMap { now - $0.since >= Self.patience ? (route: route, failure: $0) : nil }
        }
        guard let (route, failure) = late.min(by: { $0.route < $1.route }) else {
            return crowded.map {
                "\($0.count) messages between actors with \($0.bytes) bytes wait for group \($0.route.destination), which is over half the limit; is there a loop?"
            }
        }
        let others = late.count > 1 ? " and \(late.count - 1) others" : ""
        return "messages between actors wait for group \(route.destination)\(others): \(failure.reason)"
    }
}
