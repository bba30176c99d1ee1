/// The actor whose effects differ between replicas and builds. It has no state, so nothing else does.
struct Payroll: ReplicatedActor {
    static let kind = "payroll"
    static let messages: [any ActorMessage<Self>.Type] = [PayAll.self]

    /// The id of one payroll for each group.
    static let ids = (0..<SimulatedBank.groupCount).map { index in
        (0...).lazy.map { "p\($0)" }.first { SimulatedBank.groupIndex(of: kind, $0) == index } ?? ""
    }

    /// The build on each host with which a release begins.
    struct Release: Codable, Hashable {
        let builds: [UInt64: Int]

        var isRunning: Bool {
            guard let host = SimulatedBank.world?.currentHost else { return true }
            return host.build >= builds[host.id.rawValue, default: 0]
        }
    }

    enum Slip: Codable, Hashable {
        /// As in a loop over a `Set`. That is correct.
        case order
        /// Each payment has a `UUID()`.
        case reference
        /// A release requests a receipt first, without `if context.version`. Earlier builds cannot decode it.
        case receipt(Release)
    }

    struct Effect: Codable, Hashable {
        let call: Int
        /// Nil for the receipt.
        var person: Int?
        var reference: UInt64 = 0
        var addedBy: AddedCase?
    }

    /// Stands for the case of an enum that a release has added.
    struct AddedCase: Codable, Hashable {
        let release: Release

        init(_ release: Release) { self.release = release }

        init(from decoder: any Decoder) throws {
            release = try decoder.container(keyedBy: CodingKeys.self).decode(Release.self, forKey: .release)
            guard release.isRunning else { throw RaftError(.stateMachine, "this build has no receipts") }
        }
    }

    struct PayAll: ActorMessage {
        static let name = "pay-all"
        let call: Int
        let personCount: Int
        let slip: Slip

        func apply(to payroll: inout Payroll, in context: inout Payroll.Context) {
            var random = RandomSource(seed: SimulatedBank.world?.random.next() ?? 0)
            var effects = (0..<personCount).map { Effect(call: call, person: $0) }
            switch slip {
            case .order: effects.shuffle(using: &random)
            case .reference: for at in effects.indices { effects[at].reference = random.next() }
            case .receipt(let release):
                if release.isRunning { effects.insert(Effect(call: call, addedBy: AddedCase(release)), at: 0) }
            }
            for effect in effects { context.request(effect) }
        }
    }
}
