import Testing

@testable import RaftRouting

@Suite("The nodes that a call asks")
struct RouteTests {
    private func view(
        _ nodes: [(String, Route.Node.State)], leader: String? = nil, mayForward: Bool = true
    ) -> Route.View {
        Route.View(nodes: nodes.map { Route.Node($0, $1) }, leader: leader, mayForward: mayForward)
    }

    /// All steps of a round whose attempts fail.
    private func round(_ route: inout Route, _ view: Route.View) -> [Route.Step] {
        var steps: [Route.Step] = []
        while steps.last != .pause, steps.count < 20 {
            steps.append(route.next(view))
            if case .connect(let endpoints, _)? = steps.last {
                for each in endpoints { route.tried(toConnectTo: each) }
            }
        }
        return steps
    }

    @Test("A read that any node serves goes to the nearest one, and then to the others")
    func nearest() {
        var route = Route(.anyNode)
        let nodes = view([("c", .open), ("a", .open), ("b", .open)], leader: "b")
        let all: [Route.Step] = ["c", "a", "b"].map { .ask($0, forwards: false) } + [.pause]
        #expect(round(&route, nodes) == all)
        route.beginRound()
        #expect(round(&route, nodes) == all)
    }

    @Test("A linearizable read goes to the leader if it is connected, and otherwise to the nearest node")
    func leaderFirst() {
        var route = Route(.leaderFirst)
        #expect(route.next(view([("c", .open), ("a", .open)], leader: "a")) == .ask("a", forwards: false))
        #expect(route.next(view([("c", .open), ("a", .open)], leader: "a")) == .ask("c", forwards: false))
        for state in [Route.Node.State.silent, .closed, .failing] {
            var other = Route(.leaderFirst)
            #expect(other.next(view([("c", .open), ("a", state)], leader: "a")) == .ask("c", forwards: false))
        }
    }

    @Test("Without a connection to the leader, the nearest node forwards a write")
    func forwards() {
        var route = Route(.leaderOrForwarder)
        #expect(route.next(view([("c", .open), ("a", .closed)], leader: "a")) == .ask("c", forwards: true))
        var direct = Route(.leaderOrForwarder)
        #expect(direct.next(view([("c", .open), ("a", .open)], leader: "a")) == .ask("a", forwards: false))
    }

    @Test("A node that has named the leader is asked a second time, to forward the write, but not a third time")
    func asksAgain() {
        var route = Route(.leaderOrForwarder)
        let nodes: [(String, Route.Node.State)] = [("c", .open), ("a", .closed)]
        #expect(route.next(view(nodes, mayForward: false)) == .ask("c", forwards: false))
        route.asked("c")
        #expect(route.next(view(nodes, leader: "a")) == .ask("c", forwards: true))
        route.asked("c")
        #expect(round(&route, view(nodes, leader: "a")) == [.connect(["a"], isBrief: true), .pause])
    }

    @Test("While nothing is connected, all nodes are dialled, those that have failed last")
    func connects() {
        var route = Route(.anyNode)
        let nodes = view([("a", .closed), ("b", .closed), ("c", .failing)])
        #expect(round(&route, nodes) == [.connect(["a", "b", "c"], isBrief: false), .pause])
    }

    @Test("A node that cannot be reached is skipped while others answer")
    func skips() {
        var route = Route(.anyNode)
        #expect(round(&route, view([("b", .open), ("a", .failing)])) == [.ask("b", forwards: false), .pause])
    }

    @Test("Silent nodes are not asked, and a new connection is only awaited briefly because they may recover")
    func silent() {
        var route = Route(.leaderFirst)
        let nodes = view([("a", .silent), ("b", .closed)], leader: "a")
        #expect(round(&route, nodes) == [.connect(["b"], isBrief: true), .pause])
    }

    @Test("An administrative call goes to the leader alone, and to other nodes only to find it")
    func administrative() {
        var route = Route(.leaderOnly)
        #expect(route.next(view([("c", .open), ("a", .closed)])) == .ask("c", forwards: false))
        #expect(
            round(&route, view([("c", .open), ("a", .closed)], leader: "a"))
                == [.connect(["a"], isBrief: true), .pause])
    }

    @Test("A given first node comes before all others until a node names the leader")
    func first() {
        var route = Route(.anyNode, first: "b")
        let nodes: [(String, Route.Node.State)] = [("a", .open), ("b", .closed), ("c", .open)]
        #expect(route.next(view(nodes)) == .connect(["b"], isBrief: true))
        route.tried(toConnectTo: "b")
        #expect(route.next(view([("a", .open), ("b", .open), ("c", .open)])) == .ask("b", forwards: false))
        route.prefersLeader()
        #expect(route.next(view(nodes, leader: "c")) == .ask("c", forwards: false))
    }

    @Test("A call counts as refused everywhere only if every endpoint has refused it")
    func refused() {
        var route = Route(.anyNode)
        route.refused("a")
        route.refused("z")
        #expect(!route.isRefusedEverywhere(["a", "b"]))
        route.refused("b")
        #expect(route.isRefusedEverywhere(["a", "b"]))
    }
}
