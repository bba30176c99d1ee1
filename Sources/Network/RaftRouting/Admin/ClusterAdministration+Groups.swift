internal import Raft
internal import RaftTransport

// The administration of hosts of many groups.

extension ClusterAdministration {
    /// Returns what a host says about itself, and unless `onlyHost` all its replicas.
    package func groups(of endpoint: String, onlyHost: Bool = false, timeout: Duration? = nil)
        async throws(RaftClientError) -> GroupList
    {
        var replicas: [GroupList.Replica] = []
        var request = ListGroupsRequest(after: onlyHost ? ListGroupsRequest.afterAll : "")
        while true {
            var page = try await router.ask(
                endpoint, ClientMethods.listGroups, request.encoded(), timeout, decode: GroupList.init)
            replicas += page.replicas
            guard page.hasMore, let last = page.replicas.last?.group, last > request.after else {
                page.replicas = replicas
                return page
            }
            request.after = last
        }
    }

    /// Makes one attempt of a change at one host.
    package func change(_ change: GroupChange, at endpoint: String, timeout: Duration) async throws(RaftClientError) {
        try await router.ask(endpoint, ClientMethods.changeGroups, change.encoded(), timeout) { _ in }
    }

    /// Makes a host back up all groups now, and returns the path of the file.
    package func backUp(at endpoint: String, timeout: Duration) async throws(RaftClientError) -> String {
        try await router.ask(endpoint, ClientMethods.backUp, [], timeout, decode: BackUpResponse.init).path
    }
}

/// Sends all calls to one group of a host.
struct GroupConnector: Connector {
    let group: String
    let base: any Connector

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus) -> any Channel {
        GroupChannel(group, try await base.connect(to: endpoint, purpose: purpose, timeout: timeout))
    }
}

private final class GroupChannel: Channel {
    private let group: String
    private let base: any Channel

    init(_ group: String, _ base: any Channel) { (self.group, self.base) = (group, base) }

    var isOpen: Bool { base.isOpen }
    var failure: RPCStatus? { base.failure }
    var isInDoubt: Bool { base.isInDoubt }
    var roundTrip: Duration? { base.roundTrip }
    var node: NodeID? { base.node }
    func close() async { await base.close() }

    func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        base.openStream(method, listener)
    }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8] {
        let inner = InGroupRequest(group: group, method: UInt32(method.id), request: request)
        do { return try await base.call(ClientMethods.inGroup, inner.encoded(), timeout: timeout) } catch {
            guard error.isFromSingleNode else { throw error }
            throw RPCStatus(refusing: "this is a single node, and has no groups; leave out --group")
        }
    }
}
