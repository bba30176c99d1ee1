import Testing

@testable import Raft
@testable import RaftApplication

private struct Guestbook: ReplicatedActor {
    static let kind = "guestbook"
    static let messages: [any ActorMessage<Self>.Type] = [Sign.self]

    struct Sign: ActorMessage {
        static let name = "sign"
        func apply(to book: inout Guestbook, in context: inout Guestbook.Context) -> String {
            "\(context.id) \(context.caller ?? "nobody") \(context.now.nanoseconds) \(context.random.next())"
        }
    }
}

private enum Guestbooks: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Guestbook.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("An application applies a run of commands from their bytes")
struct EncodedRunTests {
    private typealias Group = ActorGroup<Guestbooks>
    private typealias Hosted = HostedCommand<Group.Command>

    private func payload(_ entry: Hosted) -> [UInt8] {
        var bytes: [UInt8] = []
        entry.encode(into: &bytes)
        return bytes
    }

    /// Returns the bytes of all outputs.
    private func apply(_ payloads: [[UInt8]], failure: FailedCommand? = nil) throws -> [UInt8] {
        var builder = EntryBatch.Builder(first: 1, term: 1)
        for payload in payloads { builder.append(.command, payload) }
        guard let entries = builder.finish() else { return [] }
        var machine = HostedApplication(Group())
        var outputs: [HostedOutput<Group.Output>] = []
        try machine.apply(CommandBatch([entries], applying: [], failure: failure), into: &outputs)
        return try encoded(outputs)
    }

    private func encoded(_ outputs: [HostedOutput<Group.Output>]) throws -> [UInt8] {
        let codec = try #require(OutputCodec<HostedOutput<Group.Output>>.found)
        return outputs.flatMap(codec.encode)
    }

    @Test("The replies are those of the single commands, also for callers that are equal only as strings")
    func sameReplies() throws {
        let callers: [String?] = ["ann", "ann", "bob", nil, "\u{E9}", "e\u{301}", String(repeating: "x", count: 300)]
        var entries: [Hosted] = []
        for (number, caller) in callers.enumerated() {
            let command = try Group.Command(Guestbook.Sign(), to: String(repeating: "i", count: 21 + number))
            let time = LeaderTime(nanoseconds: Int64(number - 2) << 40)
            entries.append(Hosted(.command(command, time, caller: caller), requiredVersion: 0))
        }
        entries.insert(Hosted(.upkeep(LeaderTime(nanoseconds: 5), done: []), requiredVersion: 0), at: 4)

        var single = HostedApplication(Group())
        var outputs: [HostedOutput<Group.Output>] = []
        for (number, entry) in entries.enumerated() {
            outputs.append(try single.apply(entry, at: LogID(term: 1, index: LogIndex(UInt64(number + 1)))))
        }
        let expected = try encoded(outputs)
        #expect(try apply(entries.map(payload)) == expected)
    }

    @Test("A command that is cut short anywhere is named as the one that cannot be decoded")
    func cutShort() throws {
        let command = try Group.Command(Guestbook.Sign(), to: String(repeating: "i", count: 30), key: "k")
        let whole = payload(Hosted(.command(command, LeaderTime(nanoseconds: 5), caller: "ann"), requiredVersion: 0))
        for count in 0..<whole.count {
            let failure = FailedCommand()
            #expect((try? apply([whole, Array(whole.prefix(count)), whole], failure: failure)) == nil)
            #expect(failure.id == LogID(term: 1, index: 2))
            #expect(failure.isUnreadable)
        }
    }
}
