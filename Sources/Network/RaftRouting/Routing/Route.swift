/// Chooses the nodes for the attempts of one call. Pure.
///
/// In each round every node is asked once, the best one first. After a round the caller must pause.
package struct Route {
    /// Who can serve a call.
    package enum Servers: Hashable {
        /// Every node that has data, without asking others.
        case anyNode
        /// Every node. It turns to the leader itself if that is necessary.
        case anyMember
        /// Every node, but the leader does so with fewer messages.
        case leaderFirst
        /// The leader. Other nodes forward the call if it asks them to.
        case leaderOrForwarder
        /// Only the leader.
        case leaderOnly
    }

    /// A node as the client sees it at the moment.
    struct Node: Hashable {
        enum State: Hashable {
            /// Connected, and the node answers.
            case open
            /// Connected, but the node does not answer.
            case silent
            case closed
            /// The last attempt to connect has failed.
            case failing
        }
        let endpoint: String
        let state: State
        init(_ endpoint: String, _ state: State) {
            self.endpoint = endpoint
            self.state = state
        }
    }

    struct View: Hashable {
        /// The best node first.
        var nodes: [Node]
        var leader: String?
        /// Whether nodes should forward writes to the leader that they know.
        var mayForward: Bool

        /// The leader, if the client has tried in vain to reach it.
        var unreachedLeader: String? {
            guard mayForward else { return nil }
            return nodes.first { $0.endpoint == leader && ($0.state == .failing || $0.state == .silent) }?.endpoint
        }
    }

    enum Step: Hashable {
        /// Ask a node whose connection is open.
        case ask(String, forwards: Bool)
        /// Connect to these nodes, in this order, until one connection is open. If other nodes are connected, wait only
        /// briefly: the attempts continue in the background.
        case connect([String], isBrief: Bool)
        /// Every node was asked.
        case pause
    }

    private(set) var servers: Servers
    /// The node to ask first, whatever its distance.
    private var first: String?
    /// The nodes asked in this round, and whether they were told to forward the call.
    private var asked: [String: Bool] = [:]
    /// The nodes to which a connection was tried in this round.
    private var tried: Set<String> = []
    private var refusing: Set<String> = []

    init(_ servers: Servers, first: String? = nil) {
        self.servers = servers
        self.first = first
    }

    mutating func next(_ view: View) -> Step {
        let preferred = first ?? (servers == .anyNode || servers == .anyMember ? nil : view.leader)
        let nodes = view.nodes.filter { $0.endpoint == preferred } + view.nodes.filter { $0.endpoint != preferred }
        let isAnswered = nodes.contains { $0.state == .open }
        let isBrief = isAnswered || nodes.contains { $0.state == .silent }
        if let node = nodes.first, node.endpoint == preferred, node.state == .closed, isBrief,
            first != nil || servers == .leaderOnly, !tried.contains(node.endpoint)
        {
            return .connect([node.endpoint], isBrief: true)
        }
        for node in nodes where node.state == .open {
            let forwards = servers == .leaderOrForwarder && view.mayForward && node.endpoint != view.leader
            // A node that has named the leader can still forward the call to it.
            guard asked[node.endpoint].map({ !$0 && forwards && view.leader != nil }) ?? true else { continue }
            asked[node.endpoint] = forwards
            return .ask(node.endpoint, forwards: forwards)
        }
        let closed = nodes.filter { node in
            (node.state == .closed || node.state == .failing && !isAnswered) && !tried.contains(node.endpoint)
        }.map(\.endpoint)
        return closed.isEmpty ? .pause : .connect(closed, isBrief: isBrief)
    }

    /// An attempt to connect has begun, and has ended or takes too long.
    mutating func tried(toConnectTo endpoint: String) { tried.insert(endpoint) }

    /// A node was asked, perhaps without this route.
    mutating func asked(_ endpoint: String) { asked[endpoint] = asked[endpoint] ?? false }

    /// A node cannot serve the call, and has named the leader.
    mutating func prefersLeader() {
        first = nil
        if servers == .anyNode || servers == .anyMember { servers = .leaderFirst }
    }

    /// Begins the next round, after a pause.
    mutating func beginRound() {
        asked = [:]
        tried = []
    }

    /// One side has rejected the certificate of the other.
    mutating func refused(_ endpoint: String) { refusing.insert(endpoint) }

    func isRefusedEverywhere(_ endpoints: [String]) -> Bool { refusing.isSuperset(of: endpoints) }
}
