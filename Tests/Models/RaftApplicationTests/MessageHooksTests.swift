import Testing

@testable import RaftApplication

private struct Alarm: ReplicatedActor {
    static let kind = "alarm"
    static let messages: [any ActorMessage<Self>.Type] = [Arm.self, Ring.self, RingTwice.self]
    typealias Effect = String
    var ringCount = 0

    mutating func fire(_ timer: Int?, in context: inout Context) {}
}

/// Replies with all that its context shows.
private struct Arm: ActorMessage {
    static let name = "arm"
    var timer: Int?

    func apply(to alarm: inout Alarm, in context: inout Alarm.Context) -> [String] {
        let wasSet = context.dueTime(of: timer) != nil
        context.setTimer(timer, after: .seconds(1))
        context.request("armed")
        let isSet = context.dueTime(of: timer) != nil
        return [
            "\(context.id) \(context.caller ?? "") \(context.isNew) \(wasSet) \(isSet) \(context.pendingEffectCount)",
            "\(context.entry) \(context.now) \(context.random.next())",
        ]
    }
}

private class Ring: ActorMessage, @unchecked Sendable {
    // @unchecked: it has no state.
    class var name: String { "ring" }
    func apply(to alarm: inout Alarm) { alarm.ringCount += 1 }
}

private final class RingTwice: Ring, @unchecked Sendable {
    // @unchecked: as its superclass.
    override class var name: String { "ring-twice" }
    override func apply(to alarm: inout Alarm) { alarm.ringCount += 2 }
}

private enum Alarms: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Alarm.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("The code for each type of message")
struct MessageHooksTests {
    private typealias Group = ActorGroup<Alarms>

    private func entry(_ message: some ActorMessage, key: String? = nil) throws -> [UInt8] {
        var bytes: [UInt8] = []
        Envelope.beginCommand(at: LeaderTime(nanoseconds: 7), of: "ann", in: &bytes)
        return try bytes + ClientMessage(message, to: "door", key: key, in: Alarms.self).bytes
    }

    private func apply(_ entries: [[UInt8]], to hosted: inout HostedApplication<Group>) throws -> [Group.Output] {
        var builder = EntryBatch.Builder(first: 1, term: 1)
        for entry in entries { builder.append(.command, entry) }
        let batch = builder.finish()
        var outputs: [HostedOutput<Group.Output>] = []
        try hosted.apply(CommandBatch([try #require(batch)]), into: &outputs)
        return try outputs.map { try $0.output(for: "ann") }
    }

    @Test("A message sees the same context whether it is applied from its bytes or as a value")
    func context() throws {
        let entries = try [entry(Arm(timer: 1)), entry(Arm()), entry(Arm(), key: "k"), entry(Arm(timer: 1))]
        var fromBytes = HostedApplication(Group())
        let replies = try apply(entries, to: &fromBytes).map { try $0.reply(to: Arm.self) }
        let expected = [
            "door ann true false true 1", "door ann false false true 2", "door ann false true true 3",
            "door ann false true true 4",
        ]
        #expect(replies.map { $0[0] } == expected)

        var fromValues = HostedApplication(Group())
        for (position, entry) in entries.enumerated() {
            let id = LogID(term: 1, index: LogIndex(UInt64(position + 1)))
            let output = try fromValues.apply(HostedCommand(decoding: entry[...]), at: id)
            #expect(try output.output(for: "ann").reply(to: Arm.self) == replies[position])
        }
    }

    @Test("A subclass of a message is decoded as itself")
    func subclass() throws {
        var hosted = HostedApplication(Group())
        _ = try apply([entry(Ring()), entry(RingTwice()), entry(RingTwice() as Ring)], to: &hosted)
        #expect(hosted.application[Alarm.self, "door"]?.ringCount == 5)
    }

    @Test("A message that cannot be decoded creates no actor")
    func undecodable() throws {
        var hosted = HostedApplication(Group())
        let cut = Array(try entry(Arm(timer: 1)).dropLast())
        #expect(throws: RaftError.self) { _ = try apply([cut], to: &hosted) }
        #expect(hosted.application.actorCount == 0)
    }

    @Test("A client writes the bytes of a command, with and without a key", arguments: [nil, "k"])
    func clientBytes(key: String?) throws {
        let message = Arm(timer: 3)
        var command = try Group.Command(message, to: "door")
        if let key { command = try Group.Command(message, to: "door", key: key) }
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        #expect(try ClientMessage(message, to: "door", key: key, in: Alarms.self).bytes == bytes)
    }

    @Test("A number or a Boolean as a reply has the bytes that it has in a list")
    func scalarReplies() {
        func check(_ value: some Encodable) {
            var alone: [UInt8] = [0x81]
            var listed: [UInt8] = []
            CodedValue.output(value, into: &alone)
            CodedValue.output([value], into: &listed)
            #expect(alone == listed)
        }
        for number in [Int.min, -1, 0, 23, 24, 0xFF, 0x100, 0xFFFF, 0x10000, 0xFFFF_FFFF, 0x1_0000_0000, .max] {
            check(number)
        }
        check(true)
        check(false)
    }
}
