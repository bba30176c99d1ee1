import Raft
import RaftProtocol
import Testing

@testable import RaftRouting

@Suite("The members that a client learns")
struct LearnedMembersTests {
    private var learned = LearnedMembers(endpoints: ["a:1"])
    private var directory = EndpointDirectory(endpoints: ["a:1"])

    private mutating func hear(
        _ others: [String], from endpoint: String = "a:1", serves: Bool = true, index: LogIndex = 1, at seconds: Int = 0
    ) {
        let answer = ListMembersResponse(others: others, serves: serves, index: index)
        learned.note(answer, from: endpoint, now: .seconds(seconds))
    }

    /// The nodes that a call may ask while the endpoint has this link.
    private mutating func candidates(_ link: EndpointDirectory.Link) -> Set<String> {
        Set(directory.survey([("a:1", link)], learned: learned, now: .zero).nodes.map(\.endpoint))
    }

    @Test("They are used only while no endpoint answers, and the endpoint is dialled until it is back")
    mutating func onlyAsSpares() {
        hear(["b:1", "c:1"])
        #expect(candidates(.open(roundTrip: nil)) == ["a:1"])
        // A connection also closes when a certificate is replaced.
        #expect(candidates(.closed) == ["a:1"])
        directory.failedToConnect(to: "a:1", now: .zero, jitter: 0)
        #expect(candidates(.closed) == ["a:1", "b:1", "c:1"])
        directory.leads("b:1")
        #expect(candidates(.closed) == ["a:1", "b:1", "c:1"])
        #expect(directory.dials(now: .seconds(60)).contains("a:1"))
        directory.connected(to: "a:1", in: .zero)
        #expect(candidates(.open(roundTrip: nil)) == ["a:1", "b:1"])
    }

    @Test("A silent endpoint is left, unless it is the only member")
    mutating func silence() {
        hear([])
        #expect(directory.survey([("a:1", .silent)], learned: learned, now: .zero).nodes == [Route.Node("a:1", .open)])
        hear(["b:1"])
        #expect(candidates(.silent) == ["a:1", "b:1"])
    }

    @Test("An endpoint that was removed does not count as answering")
    mutating func removed() {
        hear(["b:1", "c:1"], serves: false)
        #expect(learned.addresses == ["b:1", "c:1"])
        #expect(candidates(.open(roundTrip: nil)) == ["a:1", "b:1", "c:1"])
    }

    @Test("An older list replaces a newer one only after nobody has confirmed that for a while")
    mutating func order() {
        hear(["e:1"], from: "d:1", index: 9)
        hear(["b:1"], index: 4, at: 10)
        hear([], from: "x:1", serves: false, index: 20, at: 10)
        #expect(learned.addresses == ["d:1", "e:1"])
        hear(["b:1"], index: 4, at: 20)
        #expect(learned.addresses == ["a:1", "b:1"])
    }

    @Test("What a node sends is checked and bounded")
    mutating func badList() {
        var answer = ListMembersResponse(others: [])
        answer.others = ["", "no port", "b:1\n"] + (1...100).map { "h\($0):1" }
        learned.note(answer, from: "a:1", now: .zero)
        #expect(learned.addresses.count == ListMembersResponse.maximumCount - 2)
        #expect(learned.addresses.allSatisfy { $0.hasSuffix(":1") })
    }

    @Test("A list has no listener for members")
    func peerListeners() throws {
        let answer = try ListMembersResponse(decoding: ListMembersResponse(others: ["b:1+b:2", "c:1"]).encoded())
        #expect(answer.others == ["b:1", "c:1"] && answer.serves)
    }
}
