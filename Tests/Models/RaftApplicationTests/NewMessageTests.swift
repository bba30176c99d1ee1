import Testing

@testable import Raft
@testable import RaftApplication

private protocol Payload: Codable, Sendable {}

private struct Plain: ReplicatedActor {
    static let kind = "account"
    static let messages: [any ActorMessage<Self>.Type] = []
}

private struct Account<Value: Payload>: ReplicatedActor {
    static var kind: String { "account" }
    static var messages: [any ActorMessage<Self>.Type] { [Pay.self] }

    struct Pay: ActorMessage {
        static var name: String { "pay" }
        var value: Value
        func apply(to account: inout Account) -> Value { value }
    }
}

private struct Old: Payload {
    enum Coin: String, Codable { case gold }
    enum Way: Codable {
        case cash
        case card(number: Int)
    }

    var amount: Int8 = 1
    var payer = "ann"
    var coins: [Coin] = []
    var ways: [String: Way] = [:]
    var ranks: [[Coin]: Int] = [:]
}

private struct New: Payload {
    enum Coin: String, Codable { case gold, silver }
    enum Way: Codable {
        case cash
        case card(number: Int, pin: Int?)
        case cheque
    }

    var amount = 1
    var payer: String? = "ann"
    var coins: [Coin] = []
    var ways: [String: Way] = [:]
    var ranks: [[Coin]: Int] = [:]
    var memo: String?
}

private enum Bank<Target: ReplicatedActor>: ActorService {
    static var actors: [any ReplicatedActor.Type] { [Target.self] }
    static func allows(_ call: ActorCall) -> Bool { true }
}

private let pay = "message pay of account"

private func outline<Target: ReplicatedActor>(_: Target.Type, _ version: UInt32, after earlier: ReleaseOutline? = nil)
    -> ReleaseOutline
{
    var outline = ReleaseOutline(
        application: ActorGroup<Bank<Target>>.self, initial: nil, version: version, build: "\(Target.self)")
    if let earlier { outline.noteNewMessages(since: earlier.encoded) }
    return outline
}

extension ReaderRules {
    /// Host 2 runs `other`.
    fileprivate init(_ own: ReleaseOutline, beside other: ReleaseOutline) {
        self.init(own)
        note(hosts: [2: true])
        note(other.encoded, of: 2)
    }

    fileprivate func obstacle(to value: New = New(), version: UInt32, hasLeader: Bool = true) -> Obstacle? {
        obstacle(to: pay, in: Group(version: version, hasLeader: hasLeader)) {
            Account<New>.Pay(value: value).stableBytes[...]
        }
    }

    fileprivate func obstacle(toReply value: New) -> Obstacle? {
        obstacle(to: ReleaseOutline.subject(ofReplyTo: pay), in: Group(version: 1, hasLeader: true)) {
            try? CodedValue.message(value)[...]
        }
    }
}

@Suite("A message that another release cannot decode")
struct NewMessageTests {
    @Test("A new one needs the next version, also after a restart and a further release")
    func needsVersion() {
        let second = outline(Account<New>.self, 2, after: outline(Plain.self, 1))
        #expect(outline(Account<New>.self, 2, after: second).encoded == second.encoded)
        for own in [second, outline(Account<New>.self, 3, after: second)] {
            #expect(ReaderRules(own).obstacle(version: 1) == .init(reader: .before(2), part: pay))
            #expect(ReaderRules(own).obstacle(version: 2) == nil)
        }
    }

    @Test("In a second build of one version, it needs that version")
    func sameVersion() {
        let rules = ReaderRules(outline(Account<New>.self, 2, after: outline(Plain.self, 2)))
        #expect(rules.obstacle(version: 1)?.reader == .before(2))
    }

    @Test("Without requiredVersion, a new field needs the next version, and the message without it needs none")
    func forgottenRequiredVersion() {
        let second = outline(Account<New>.self, 2, after: outline(Account<Old>.self, 1))
        #expect(outline(Account<New>.self, 2, after: second).encoded == second.encoded)
        for own in [second, outline(Account<New>.self, 3, after: second)] {
            #expect(ReaderRules(own).obstacle(to: New(memo: "rent"), version: 1)?.reader == .before(2))
            #expect(ReaderRules(own).obstacle(to: New(memo: "rent"), version: 2) == nil)
            #expect(ReaderRules(own).obstacle(version: 1) == nil)
        }
    }

    @Test("With a forgotten version, it waits until the other host has it, or is retired")
    func forgottenVersion() {
        let old = outline(Plain.self, 1)
        let new = outline(Account<New>.self, 1, after: old)
        var rules = ReaderRules(new, beside: old)
        rules.note(hosts: [2: false])
        #expect(rules.obstacle(version: 1) == .init(reader: .host(2), part: pay))

        var retired = rules
        retired.note(hosts: [:])
        rules.note(new.encoded, of: 2)
        for rules in [rules, retired] { #expect(rules.obstacle(version: 1) == nil && !rules.dependsOnHosts) }
    }

    @Test("A host that has not answered delays it, unless that host is down and the group has a leader")
    func unanswered() {
        var rules = ReaderRules(outline(Account<New>.self, 0, after: outline(Plain.self, 0)))
        rules.note(hosts: [2: true])
        #expect(rules.dependsOnHosts && rules.obstacle(version: 0)?.reader == .unanswered(2))
        rules.note(hosts: [2: false])
        #expect(rules.obstacle(version: 0) == nil)
        #expect(rules.obstacle(version: 0, hasLeader: false)?.reader == .unanswered(2))
    }

    @Test("A reverted one is refused by both releases, and not for good")
    func reverted() {
        let old = outline(Account<New>.self, 2)
        let new = outline(Plain.self, 3, after: old)
        #expect(ReaderRules(old, beside: new).obstacle(version: 2)?.reader == .host(2))
        let rules = ReaderRules(new, beside: old)
        #expect(rules.refusal(ofUndecodable: pay, version: 2, because: "")?.code == .unsupportedByMembers)
        #expect(rules.refusal(ofUndecodable: "message typo of account", version: 2, because: "") == nil)
        #expect(ReaderRules(new, beside: new).refusal(ofUndecodable: pay, version: 2, because: "") == nil)
    }

    @Test("What a host has said before the version in use does not count")
    func outdated() {
        let rules = ReaderRules(outline(Account<New>.self, 2), beside: outline(Plain.self, 1))
        #expect(rules.obstacle(version: 1) != nil && rules.obstacle(version: 2) == nil)
    }

    @Test("A host that cannot decode a call asks for a repetition only if the other release may")
    func undecodable() {
        let old = outline(Account<Old>.self, 1)
        let new = outline(Account<New>.self, 2)
        #expect(ReaderRules(old, beside: new).refusal(ofUndecodable: pay, because: "") != nil)
        #expect(ReaderRules(new, beside: old).refusal(ofUndecodable: pay, because: "") == nil)
        #expect(ReaderRules(old, beside: new).refusal(ofUndecodable: nil, because: "") != nil)
        #expect(ReaderRules(old, beside: old).refusal(ofUndecodable: nil, because: "") == nil)
    }

    @Test("It refuses nothing for good before the running hosts have told their releases")
    func undecodableAtStart() {
        var rules = ReaderRules(outline(Plain.self, 1))
        rules.note(hosts: [2: true])
        #expect(rules.refusal(ofUndecodable: pay, because: "")?.code == .unavailable)
        rules.note(hosts: [2: false])
        #expect(rules.refusal(ofUndecodable: pay, because: "") == nil)
    }

    @Test("Exactly those messages and replies are refused that the other release fails to decode")
    func values() throws {
        let rules = ReaderRules(outline(Account<New>.self, 1), beside: outline(Account<Old>.self, 1))
        let cases: [(New, misfit: String?)] = [
            (New(amount: 127, coins: [.gold], ways: ["a": .cash, "b": .card(number: 1, pin: nil)]), nil),
            (New(amount: -128, ranks: [[.gold]: 1]), nil),
            (New(amount: 128), "this value of value.amount"),
            (New(amount: -129), "this value of value.amount"),
            (New(payer: nil), "a value without value.payer"),
            (New(coins: [.gold, .silver]), "this value of value.coins[]"),
            (New(ranks: [[.silver]: 1]), "this value of value.ranks[key][]"),
            (New(ways: ["a": .cheque]), "the case value.ways[].cheque"),
            (New(ways: ["a": .card(number: 1, pin: 2)]), "the field value.ways[].card.pin"),
            (New(memo: "rent"), "the field value.memo"),
        ]
        for (value, misfit) in cases {
            let bytes = try CodedValue.message(value)
            #expect(rules.obstacle(to: value, version: 1)?.part == misfit.map { "\($0) in \(pay)" })
            #expect((misfit == nil) == ((try? CodedValue.message(Old.self, from: bytes, isStrict: true)) != nil))
            let isReadAsReply = (try? CodedValue.message(Old.self, from: bytes, isStrict: false)) != nil
            #expect((rules.obstacle(toReply: value) == nil) == isReadAsReply, "\(value)")
        }
    }
}
