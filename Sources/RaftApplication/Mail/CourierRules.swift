internal import DequeModule
internal import Raft

/// Decides, for one term of a leader, which letters it sends and when it records that they have arrived. Pure.
///
/// Each route has at most one parcel under way, so a slow receiver delays nobody else, and a flood of letters takes only a
/// part of the receiver's log.
struct CourierRules {
    struct Parcel {
        let route: MailRoute
        var deliveries: [Delivery] = []
    }

    /// What to do now.
    struct Step {
        var parcels: [Parcel] = []
        /// Propose these entries.
        var confirmations: [MailEntry] = []
        /// Look again after this time, even if nothing is applied.
        var wake: Duration?
    }

    private struct Progress {
        var receipt = MailReceipt()
        var isSending = false
        var isForeign = false
        var failure: Failure?
        /// How many letters the last parcel has delivered.
        var deliveredCount = 0
    }

    private struct Failure {
        let since: Instant
        let count: Int
        let reason: String
        let resumesAt: Instant
    }

    static let maximumParcel = (count: 256, bytes: 256 << 10)
    /// Parcels grow from this size, because the receiver knows the cost of letters only once it has applied some.
    private static let smallParcelCount = 8
    /// One entry confirms all that has arrived in this time.
    static let confirmationInterval = Duration.milliseconds(100)
    private static let pauses = Duration.milliseconds(20)...Duration.seconds(1)
    /// An election at the receiver is no problem yet.
    private static let patience = Duration.seconds(10)
    /// How long another generation of this group must send nothing before this one takes its route. A remnant of a
    /// recovered group ends sooner.
    static let takeoverDelay = Duration.seconds(30)

    private let maximumCommandBytes: Int
    private var routes: [MailRoute: Progress] = [:]
    private var confirmingCount = 0
    private var confirmsAt: Instant?
    private var wakesAt: Instant?
    /// A route that is at least half full.
    private var crowded: (route: MailRoute, count: Int, bytes: Int)?

    init(maximumCommandBytes: Int) { self.maximumCommandBytes = maximumCommandBytes }

    /// - Parameters:
    ///   - applied: the last entry that has changed the state.
    ///   - mayConfirm: false during a pause for a backup.
    mutating func step(_ mail: Mail, applied: LogIndex, now: Instant, mayConfirm: Bool = true) -> Step {
        var (step, wake, confirmations) = (Step(), Instant?.none, [MailEntry.Confirmation]())
        crowded = nil
        for outbox in mail.outboxes where !outbox.letters.isEmpty {
            let route = outbox.mark.route
            if outbox.letters.count >= Mail.maximumBacklog.count / 2
                || outbox.byteCount >= Mail.maximumBacklog.bytes / 2
            {
                crowded = (route, outbox.letters.count, outbox.byteCount)
            }
            var progress = routes[route] ?? Progress()
            progress.isForeign = progress.receipt.isForeign(to: outbox.mark.origin, at: applied)
            let arrived = Self.arrivedCount(in: outbox, progress, applied: applied)
            if arrived > 0, mayConfirm, confirmingCount == 0 {
                if let confirmsAt, now < confirmsAt {
                    wake = min(wake ?? confirmsAt, confirmsAt)
                } else {
                    confirmations.append(.init(route: route, last: outbox.position(at: arrived - 1)))
                }
            }
            guard arrived < outbox.letters.count, !progress.isSending else { continue }
            if let due = progress.failure?.resumesAt, now < due {
                wake = min(wake ?? due, due)
            } else {
                progress.isSending = true
                routes[route] = progress
                step.parcels.append(Self.parcel(of: outbox, from: arrived, progress, now: now))
            }
        }
        if !confirmations.isEmpty {
            step.confirmations = MailEntry.confirming(confirmations, limit: maximumCommandBytes)
            (confirmingCount, confirmsAt) = (step.confirmations.count, now + Self.confirmationInterval)
        }
        if let wake, wakesAt.map({ $0 <= now || wake < $0 }) ?? true {
            wakesAt = wake
            step.wake = wake - now
        }
        return step
    }

    private static func arrivedCount(in outbox: Mail.Outbox, _ progress: Progress, applied: LogIndex) -> Int {
        guard progress.receipt.origin == outbox.mark.origin else { return 0 }
        guard progress.isForeign else { return outbox.count(through: progress.receipt.last) }
        // The other generation has inherited the letters from before this one's recovery, too.
        let inherited = LogIndex(applied.rawValue - min(applied.rawValue, MailReceipt.generationDistance))
        return outbox.count(through: MailPosition(entry: LogID(term: 0, index: inherited)))
    }

    private static func parcel(of outbox: Mail.Outbox, from first: Int, _ progress: Progress, now: Instant) -> Parcel {
        var (parcel, byteCount) = (Parcel(route: outbox.mark.route), 0)
        let takesOver = progress.isForeign && now - (progress.failure?.since ?? now) >= takeoverDelay
        let limit =
            progress.isForeign ? 1 : min(max(2 * progress.deliveredCount, smallParcelCount), maximumParcel.count)
        for offset in first..<min(outbox.letters.count, first + limit) {
            let (entry, bytes) = outbox.letters[offset]
            byteCount += bytes.count
            guard offset == first || byteCount <= maximumParcel.bytes else { break }
            parcel.deliveries.append(
                Delivery(
                    route: parcel.route, origin: outbox.mark.origin, round: progress.receipt.round,
                    previous: outbox.position(at: offset - 1), entry: entry, isOldest: offset == 0,
                    takesOver: takesOver, letter: bytes[...]))
        }
        return parcel
    }

    /// Notes the end of a parcel.
    mutating func ended(_ route: MailRoute, _ result: Result<MailReceipt, RaftError>, now: Instant) {
        guard let progress = routes[route] else { return }
        if case .success(let receipt) = result, receipt != progress.receipt {
            let count = receipt.last.number &- progress.receipt.last.number
            routes[route] = Progress(
                receipt: receipt, deliveredCount: count <= Self.maximumParcel.count ? Int(count) : 0)
            return
        }
        let count = (progress.failure?.count ?? 0) + 1
        let pause = min(Self.pauses.lowerBound * (1 << min(count - 1, 16)), Self.pauses.upperBound)
        let refusal =
            progress.isForeign
            ? "it has messages from another generation of this group; this one follows after \(Self.takeoverDelay) without any"
            : "it has answered, but applied nothing"
        let failure = Failure(
            since: progress.failure?.since ?? now, count: count,
            reason: result.failure?.message.cut(toBytes: 300) ?? refusal, resumesAt: now + pause)
        routes[route] = Progress(receipt: progress.receipt, failure: failure)
    }

    /// Notes the end of an entry with confirmations, whatever its result.
    mutating func confirmed() { confirmingCount -= 1 }

    /// Notes that the wake for `time` has come. The clock may still show a little less.
    mutating func woke(for time: Instant) { if wakesAt == time { wakesAt = nil } }

    /// Why letters have been waiting for long, or that many wait; nil if neither.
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
