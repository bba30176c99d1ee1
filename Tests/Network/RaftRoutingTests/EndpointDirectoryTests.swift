import Testing

@testable import RaftRouting

@Suite("What a client knows about the nodes")
struct EndpointDirectoryTests {
    private typealias Link = EndpointDirectory.Link

    private func open(_ milliseconds: Double) -> Link { .open(roundTrip: .microseconds(Int(milliseconds * 1000))) }

    /// Three nodes at these distances in milliseconds.
    private func links(_ a: Double, _ b: Double, _ c: Double) -> [(endpoint: String, link: Link)] {
        [("a", open(a)), ("b", open(b)), ("c", open(c))]
    }

    private func directory(_ endpoints: [String] = ["a", "b", "c"], usesAll: Bool = false) -> EndpointDirectory {
        EndpointDirectory(endpoints: endpoints, usesAll: usesAll)
    }

    @Test("The nearest node that answers comes first, then the others by their distance")
    func nearest() {
        var directory = directory()
        #expect(directory.survey(links(60, 80, 0.3), now: .zero).nodes.map(\.endpoint) == ["c", "a", "b"])
        #expect(directory.nearest == "c")
        let view = directory.survey([("c", .silent)], now: .seconds(1))
        #expect(directory.nearest == "a")
        #expect(view.nodes.first == Route.Node("a", .open) && view.nodes.contains(Route.Node("c", .silent)))
        _ = directory.survey(links(60, 80, 0.3), now: .seconds(2))
        #expect(directory.nearest == "c")
    }

    @Test("Small differences do not move a client from one node to another")
    func jitter() {
        var directory = directory()
        _ = directory.survey(links(0.3, 0.3, 0.3), now: .zero)
        #expect(directory.nearest == "a")
        for distances in [(0.6, 0.2, 0.3), (0.7, 0.7, 0.3), (0.2, 0.1, 0.1)] {
            _ = directory.survey(links(distances.0, distances.1, distances.2), now: .zero)
            #expect(directory.nearest == "a")
        }
        _ = directory.survey(links(40, 35, 36), now: .zero)
        #expect(directory.nearest == "a")
        _ = directory.survey(links(40, 25, 36), now: .zero)
        #expect(directory.nearest == "b")
    }

    @Test("The first node that is connected is used until the others are measured")
    func firstConnected() {
        var directory = directory()
        directory.connected(to: "b", in: .milliseconds(8))
        #expect(directory.nearest == "b")
        directory.connected(to: "a", in: .milliseconds(2))
        #expect(directory.nearest == "b")
        _ = directory.survey([("a", .open(roundTrip: nil)), ("b", .open(roundTrip: nil))], now: .zero)
        #expect(directory.nearest == "a", "until a ping is answered, connecting gives an estimate")
    }

    @Test("A node in the client's own data center makes further connections unnecessary, a distant one does not")
    func explores() {
        var directory = directory()
        _ = directory.survey([("a", open(0.4))], now: .zero)
        #expect(directory.dials(now: .zero) == [])
        _ = directory.survey([("a", open(10))], now: .zero)
        #expect(directory.dials(now: .zero) == ["b", "c"])
        _ = directory.survey(links(10, 80, 60), now: .zero)
        _ = directory.survey([("b", .closed), ("c", .closed)], now: .zero)
        #expect(directory.dials(now: .zero) == [], "both are known to be further away")
        directory.leads("c")
        #expect(directory.dials(now: .zero) == ["c"])
        var all = self.directory(usesAll: true)
        _ = all.survey([("a", open(0.4))], now: .zero)
        #expect(all.dials(now: .zero) == ["b", "c"])
    }

    @Test("A node that cannot be reached is dialled again after pauses that grow to a quarter of a minute")
    func pauses() {
        var directory = directory()
        _ = directory.survey([("a", open(10))], now: .zero)
        var now = Duration.zero
        var pauses: [Duration] = []
        for _ in 0..<8 {
            directory.failedToConnect(to: "b", now: now, jitter: 0.5)
            let begun = now
            while !directory.dials(now: now).contains("b") { now += .milliseconds(250) }
            pauses.append(now - begun)
        }
        #expect(pauses == [0.5, 1, 2, 4, 8, 15, 15, 15].map { .seconds($0) })
        #expect(directory.survey([], now: now).nodes.last == Route.Node("b", .failing))
        directory.connected(to: "b", in: .milliseconds(20))
        #expect(directory.survey([], now: now).nodes.contains(Route.Node("b", .closed)))
    }

    @Test("Writes are not forwarded to a leader that was just lost, until the others must have noticed")
    func lostLeader() {
        var directory = directory()
        directory.leads("a")
        #expect(directory.survey(links(60, 80, 0.3), now: .zero).mayForward)
        #expect(!directory.survey([("a", .silent)], now: .seconds(1)).mayForward)
        #expect(!directory.survey([("a", .closed)], now: .milliseconds(2900)).mayForward)
        #expect(directory.survey([], now: .seconds(3)).mayForward, "whom the others follow now is alive")
        directory.leads("b")
        #expect(directory.survey([], now: .milliseconds(2900)).mayForward)
    }

    @Test("The first writes are forwarded to an unknown leader, the next one asks who leads")
    func blind() {
        var directory = directory()
        for _ in 0..<3 {
            #expect(directory.survey([("a", open(1))], now: .zero).mayForward)
            directory.forwardedBlindly()
        }
        #expect(!directory.survey([], now: .zero).mayForward)
        directory.leads("b")
        #expect(directory.survey([], now: .zero).mayForward)
    }

    @Test("A leader that is none of the endpoints is remembered until there is another one")
    func stranger() {
        var directory = directory(["a"])
        directory.leads("y")
        _ = directory.survey([("a", open(60)), ("y", open(1))], now: .zero)
        #expect(directory.endpoints == ["a", "y"] && directory.nearest == "y")
        directory.leads("z")
        #expect(directory.endpoints == ["a", "z"] && directory.nearest == nil)
        directory.leads("a")
        #expect(directory.endpoints == ["a"])
    }

    @Test("A witness serves no reads, however near it is")
    func witness() {
        var directory = directory()
        _ = directory.survey(links(0.3, 10, 60), now: .zero)
        directory.hasNoData("a")
        let view = directory.survey([], now: .zero)
        #expect(directory.nearest == "b" && view.nodes.map(\.endpoint) == ["b", "c", "a"])
        directory.connected(to: "a", in: .zero)
        #expect(directory.nearest == "b")
    }

    @Test("A client with a single endpoint waits for it even if it does not answer")
    func alone() {
        var directory = directory(["a"])
        #expect(directory.survey([("a", .silent)], now: .zero).nodes == [Route.Node("a", .open)])
    }

    @Test("The connections are looked at a few times a second")
    func surveys() {
        var directory = directory()
        let due = (0..<10).filter { directory.isSurveyDue(now: .milliseconds($0 * 100)) }
        #expect(due == [3, 6, 9])
    }
}
