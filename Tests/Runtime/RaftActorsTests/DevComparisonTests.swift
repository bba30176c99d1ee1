import Testing

@testable import RaftActors
@testable import RaftApplication
@testable import RaftNodes

private struct Dice: ReplicatedActor {
    static let kind = "dice"
    static let messages: [any ActorMessage<Self>.Type] = [Roll.self]
    typealias Effect = Int
    var last = 0

    struct Roll: ActorMessage {
        static let name = "roll"
        var into: String

        func apply(to dice: inout Dice, in context: inout Dice.Context) -> Int {
            let number = Int.random(in: 1 ... .max)
            switch into {
            case "state": dice.last = number
            case "reply": return number
            case "effects": context.request(number)
            case "sent": context.send(Roll(into: "\(number)"), to: "other")
            case "ordered effects": for effect in (1...20).shuffled() { context.request(effect) }
            default: for id in (1...20).shuffled() { context.send(Roll(into: "a\tb\n"), to: "\(id)") }
            }
            return 0
        }
    }
}

private enum Casino: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Dice.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("`dev` compares its hosts after each message")
struct DevComparisonTests {
    private func reports(after rolls: [String]) throws -> [String] {
        let written = Locked<[UInt8]>([])
        for host: NodeID in [1, 2, 3] {
            let recorder = DevRecorder(member: "host \(host)") { line in written.withLock { $0 += line } }
            var group = ActorGroup<Casino>(index: nil, observer: recorder.observer(of: "all"))
            var context = ActorGroup<Casino>.Context()
            for roll in rolls { _ = try group.apply(.init(Dice.Roll(into: roll), to: "red"), in: &context) }
        }
        let records = written.withLock { $0 }.split(separator: 10).compactMap(DevRecord.init)
        #expect(records.count == 3 * rolls.count)
        var comparison = DevComparison()
        return records.compactMap { comparison.add($0) }
    }

    @Test("A random number is named, wherever it goes", arguments: ["state", "reply", "effects", "sent"])
    func named(place: String) throws {
        let found = try reports(after: ["nothing", place, "nothing", place])
        #expect(found.first?.contains("message roll to dice \"red\"\n  \(place)") == true, "\(found)")
    }

    @Test("The order of effects, and of messages to different receivers, does not count")
    func order() throws { #expect(try reports(after: ["nothing", "ordered effects"]) == []) }

    @Test("The order of a reply's list does not count, but its values and the order of a state's list do")
    func lists() throws {
        func report(_ first: [String: [Int]], _ second: [String: [Int]]) throws -> String? {
            struct Outcome: Encodable { let state, reply: [Int]? }
            var comparison = DevComparison()
            let records = try [first, second].map { lists in
                let digest = try CodedDigest(
                    of: Outcome(state: lists["state"], reply: lists["reply"]), keepsParts: true)
                let line = DevRecord.line(member: "node 1", call: "7", cause: "entry 7", digest)
                return try #require(DevRecord(line.dropLast()))
            }
            return records.compactMap { comparison.add($0) }.first
        }
        #expect(try report(["reply": [1, 2]], ["reply": [2, 1]]) == nil)
        #expect(try report(["reply": [1, 2]], ["reply": [1, 3]])?.contains("reply[1] is 2") == true)
        #expect(try report(["state": [1, 2]], ["state": [2, 1]])?.contains("state[0] is 1") == true)
    }
}
