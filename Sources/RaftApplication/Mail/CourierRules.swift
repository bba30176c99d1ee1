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
        /// Propose these in one entry, unless there are none.
        var confirmations: [MailEntry.Confirmation] = []
        /// Look again after this time, even if nothing is applied.
        var wake: Duration?
    }

    private struct Progress {
        var receipt = MailReceipt()
        var isSending = false
        var failure: Failure?
    }

    private struct Failure {
        let since: Instant
        let count: Int
        let reason: String
        let resumesAt: Instant
    }

    static let maximumParcel = (count: 256, bytes: 256 << 10)
    /// One entry confirms all that has arrived in this time.
    static let confirmationInterval = Duration.milliseconds(100)
    private static let pauses = Duration.milliseconds(20)...Duration.seconds(1)
    /// An election at the receiver is no problem yet.
    private static let patience = Duration.seconds(10)

    private var routes: [MailRoute: Progress] = [:]
    private var isConfirming = false
    private var confirmsAt: Instant?
    private var wakesAt: Instant?

    /// - Parameter mayConfirm: false during a pause for a backup.
    mutating func step(_ mail: Mail, now: Instant, mayConfirm: Bool = true) -> Step {
        var (step, wake) = (Step(), Instant?.none)
        for outbox in mail.outboxes where !outbox.letters.isEmpty {
            let route = outbox.mark.route
            let progress = routes[route] ?? Progress()
            let arrived =
                progress.receipt.origin == outbox.mark.origin ? outbox.count(through: progress.receipt.last) : 0
            if arrived > 0, mayConfirm, !isConfirming {
                if let confirmsAt, now < confirmsAt {
                    wake = min(wake ?? confirmsAt, confirmsAt)
                } else {
                    step.confirmations.append(.init(route: route, last: outbox.position(at: arrived - 1)))
                }
            }
            guard arrived < outbox.letters.count, !progress.isSending else { continue }
            if let due = progress.failure?.resumesAt, now < due {
                wake = min(wake ?? due, due)
            } else {
                routes[route, default: progress].isSending = true
                step.parcels.append(Self.parcel(of: outbox, from: arrived, round: progress.receipt.round))
            }
        }
        if !step.confirmations.isEmpty { (isConfirming, confirmsAt) = (true, now + Self.confirmationInterval) }
        if let wake, wakesAt.map({ $0 <= now || wake < $0 }) ?? true {
            wakesAt = wake
            step.wake = wake - now
        }
        return step
    }

    private static func parcel(of outbox: Mail.Outbox, from first: Int, round: UInt32) -> Parcel {
        var (parcel, byteCount) = (Parcel(route: outbox.mark.route), 0)
        for offset in first..<min(outbox.letters.count, first + maximumParcel.count) {
            let (index, bytes) = outbox.letters[offset]
            byteCount += bytes.count
            guard offset == first || byteCount <= maximumParcel.bytes else { break }
            parcel.deliveries.append(
                Delivery(
                    route: parcel.route, origin: outbox.mark.origin, round: round,
                    previous: outbox.position(at: offset - 1), index: index, isOldest: offset == 0, letter: bytes[...]))
        }
        return parcel
    }

    /// Notes the end of a parcel.
    mutating func ended(_ route: MailRoute, _ result: Result<MailReceipt, RaftError>, now: Instant) {
        guard let progress = routes[route] else { return }
        if case .success(let receipt) = result, receipt != progress.receipt {
            routes[route] = Progress(receipt: receipt)
            return
        }
        let count = (progress.failure?.count ?? 0) + 1
        let pause = min(Self.pauses.lowerBound * (1 << min(count - 1, 16)), Self.pauses.upperBound)
        let failure = Failure(
            since: progress.failure?.since ?? now, count: count,
            reason: result.failure?.message.cut(toBytes: 300) ?? "it has answered, but applied nothing",
            resumesAt: now + pause)
        routes[route] = Progress(receipt: progress.receipt, failure: failure)
    }

    /// Notes the end of the entry with the confirmations, whatever its result.
    mutating func confirmed() { isConfirming = false }

    /// Notes that the wake for `time` has come. The clock may still show a little less.
    mutating func woke(for time: Instant) { if wakesAt == time { wakesAt = nil } }

    /// Why letters have been waiting for long; nil if none have.
    func problem(now: Instant) -> String? {
        let late = routes.compactMap { route, progress in
            progress.failure.flatMap { now - $0.since >= Self.patience ? (route: route, failure: $0) : nil }
        }
        guard let (route, failure) = late.min(by: { $0.route < $1.route }) else { return nil }
        let others = late.count > 1 ? " and \(late.count - 1) others" : ""
        return "messages between actors wait for group \(route.destination)\(others): \(failure.reason)"
    }
}
