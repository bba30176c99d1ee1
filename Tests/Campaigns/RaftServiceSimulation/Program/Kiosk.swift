/// The actor whose messages differ between the builds of a run. It shares groups and routes with the accounts.
///
/// All hosts of a simulation share one set of types. So ``messages`` tells a start what its build has, and a decoder throws
/// where that build would be unable to read the value.
struct Kiosk: ReplicatedActor, Equatable {
    typealias Timer = Relay
    /// The number of an order that the supplier always declines.
    typealias Effect = Int

    /// What a build may have or lack.
    enum Feature: Int, Codable {
        /// The message ``Coupon``.
        case coupon
        /// The field ``Tip/note``.
        case note
    }

    static let kind = "kiosk"
    static let maximumAttempts = 3

    static var messages: [any ActorMessage<Self>.Type] {
        let features = SimulatedBank.world?.currentHost?.features ?? [.coupon, .note]
        let tip: any ActorMessage<Self>.Type = features.contains(.note) ? Tip.self : PlainTip.self
        return [Relay.self, Restock.self, tip] + (features.contains(.coupon) ? [Coupon.self] : [])
    }

    /// The id of one kiosk for each group.
    static let ids = (0..<SimulatedBank.groupCount).map { index in
        (0...).lazy.map { "k\($0)" }.first { SimulatedBank.groupIndex(of: kind, $0) == index } ?? ""
    }

    /// The numbers of the messages that it has applied, and of those that have come back.
    var applied: [Int] = []
    var returned: [Int] = []
    var givenUp: [Int] = []

    static func limits(of order: Int) -> EffectLimits {
        EffectLimits(maximumAttempts: maximumAttempts, requiredVersion: 0)
    }

    mutating func gaveUp(on order: Int, reason: String, in context: inout Context) { givenUp.append(order) }

    mutating func fire(_ relay: Relay, in context: inout Context) { relay.send(in: &context) }

    mutating func undelivered(_ message: UndeliveredMessage, in context: inout Context) {
        if let coupon = message.message(as: CouponStub.self) { returned.append(coupon.number) }
    }

    private mutating func apply(_ number: Int, using feature: Feature) {
        SimulatedBank.world?.releases.noteApplied(number, using: feature)
        applied.append(number)
    }

    struct Coupon: ActorMessage {
        static let name = "coupon"
        let number: Int

        init(number: Int) { self.number = number }

        init(from decoder: any Decoder) throws {
            number = try decoder.container(keyedBy: CodingKeys.self).decode(Int.self, forKey: .number)
            try SimulatedBank.world?.releases.decode(number, using: .coupon)
        }

        func apply(to kiosk: inout Kiosk) { kiosk.apply(number, using: .coupon) }
    }

    /// Reads a coupon that has come back, in any build.
    private struct CouponStub: ActorMessage {
        static let name = Coupon.name
        let number: Int

        func apply(to kiosk: inout Kiosk) {}
    }

    /// It has no `requiredVersion`.
    struct Tip: ActorMessage {
        static let name = "tip"
        let number: Int
        let note: String?

        init(number: Int, note: String?) {
            self.number = number
            self.note = note
        }

        init(from decoder: any Decoder) throws {
            let fields = try decoder.container(keyedBy: CodingKeys.self)
            number = try fields.decode(Int.self, forKey: .number)
            note = try fields.decodeIfPresent(String.self, forKey: .note)
            if note != nil { try SimulatedBank.world?.releases.decode(number, using: .note) }
        }

        func apply(to kiosk: inout Kiosk) { if note != nil { kiosk.apply(number, using: .note) } }
    }

    /// Gives the outline of a build the earlier shape of ``Tip``.
    private struct PlainTip: ActorMessage {
        static let name = Tip.name
        let number: Int

        func apply(to kiosk: inout Kiosk) {}
    }

    /// Makes a kiosk send a message with a feature to another one, at once or from a timer.
    struct Relay: ActorMessage, Hashable {
        static let name = "relay"
        let number: Int
        let feature: Feature
        let receiver: String
        let usesTimer: Bool

        func apply(to kiosk: inout Kiosk, in context: inout Kiosk.Context) {
            if usesTimer { context.setTimer(self, after: .milliseconds(100)) } else { send(in: &context) }
        }

        func send(in context: inout Kiosk.Context) {
            switch feature {
            case .coupon: context.send(Coupon(number: number), to: receiver)
            case .note: context.send(Tip(number: number, note: "thanks"), to: receiver)
            }
        }
    }

    struct Restock: ActorMessage {
        static let name = "restock"
        let number: Int

        func apply(to kiosk: inout Kiosk, in context: inout Kiosk.Context) { context.request(number) }
    }
}
