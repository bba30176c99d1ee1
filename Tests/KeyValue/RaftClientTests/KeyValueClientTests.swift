import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftClient

@Suite("The key-value client", .live, .timeLimit(.minutes(20)))
struct KeyValueClientTests {
    let cluster = FakeCluster()
    static let done = PutResult(revision: 7, previousRevision: nil).encoded()

    private func error(_ body: () async throws -> Void) async -> RaftClientError? {
        do {
            try await body()
            return nil
        } catch {
            return error as? RaftClientError
        }
    }

    @Test("A put follows a follower's hint to the leader, and the next one goes there directly")
    func followsHint() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw .notLeader(3, at: "c") }
        cluster.node("c") { _, _, _ in Self.done }
        let client = cluster.client()
        #expect(try await client.put([1], [2]) == PutResult(revision: 7, previousRevision: nil))
        _ = try await client.put([1], [2])
        #expect(cluster.asked == ["a", "c", "c"])
        #expect(cluster.pauses.isEmpty)
    }

    @Test("A leader that is not in the list of endpoints is followed too")
    func followsStranger() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw .notLeader(9, at: "z") }
        cluster.node("z") { _, _, _ in Self.done }
        _ = try await cluster.client(["a"]).put([1], [2])
        #expect(cluster.asked == ["a", "z"])
    }

    @Test("Calls to one node share a connection, even if they start at the same time")
    func sharesConnections() async throws {
        cluster.node("a") { _, _, _ in Self.done }
        let client = cluster.client()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<50 { group.addTask { _ = try await client.put([1], [2]) } }
            try await group.waitForAll()
        }
        #expect(cluster.connected == ["a"])
        #expect(cluster.asked.count == 50)
    }

    @Test("If a node is unreachable the next one is tried, and no call is lost")
    func unreachableNode() async throws {
        cluster.unreachable("a")
        cluster.unreachable("b")
        cluster.node("c") { _, _, _ in Self.done }
        _ = try await cluster.client().put([1], [2])
        #expect(cluster.connected == ["a", "b", "c"])
        #expect(cluster.pauses.isEmpty)
    }

    @Test("If the connected node knows no leader, a node that could not be reached before is tried again")
    func cutOffNode() async throws {
        cluster.unreachable("b")
        cluster.node("a") { [cluster] _, _, call throws(RPCStatus) in
            if call == 3 { cluster.node("b") { _, _, _ in Self.done } }
            throw .notLeader()
        }
        // The clock of this client runs faster than connections are made.
        _ = try await cluster.client(["b", "a"], timeout: .seconds(600)).put([1], [2])
        #expect(cluster.asked.last == "b")
    }

    @Test(
        "A write that distant nodes refuse until its deadline has certainly not happened",
        arguments: Array(stride(from: 1000, to: 2000, by: 37)))
    func refusedFromAfar(milliseconds: Int) async throws {
        let roundTrip = Duration.milliseconds(80)
        for endpoint in ["a", "b", "c"] {
            cluster.measure(endpoint, roundTrip)
            cluster.node(endpoint) { [cluster] _, _, _ throws(RPCStatus) in
                cluster.pass(roundTrip)
                guard cluster.callTimeouts.last! < roundTrip else { throw .notLeader() }
                throw RPCStatus(.deadlineExceeded, "not answered in time", wasSent: true)
            }
        }
        let timeout = Duration.milliseconds(milliseconds)
        let error = await error { _ = try await cluster.client(timeout: timeout).put([1], [2]) }
        #expect(error?.code == .unavailable)
        #expect(error?.message.contains("not the leader") == true)
        #expect(cluster.now >= timeout)
    }

    @Test("A write whose answer was lost is not repeated, and its outcome is unknown")
    func lostWrite() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw RPCStatus(.unavailable, "connection reset") }
        cluster.node("b") { _, _, _ in Self.done }
        let client = cluster.client()
        for write in [
            { _ = try await client.put([1], [2]) },
            { _ = try await client.delete([1]) },
            { _ = try await client.compareAndSwap([1], expecting: .absent, [2]) },
        ] as [() async throws -> Void] {
            let error = await error(write)
            #expect(error?.code == .outcomeUnknown)
            #expect(error?.outcome == .unknown)
        }
        #expect(cluster.asked == ["a", "a", "a"])
    }

    @Test("A write with an outcome unknown to the node itself is not repeated")
    func unknownWrite() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in
            throw RPCStatus(RaftError(.outcomeUnknown, "stepped down in term 3", outcome: .unknown))
        }
        let error = await error { _ = try await cluster.client().put([1], [2]) }
        #expect(error?.code == .outcomeUnknown)
        #expect(cluster.asked == ["a"])
    }

    @Test("A read whose answer was lost is repeated at another node")
    func lostRead() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw RPCStatus(.unavailable, "connection reset") }
        cluster.node("b") { _, _, _ in GetResponse(found: KeyValue(key: [1], value: [5], revision: 3)).encoded() }
        #expect(try await cluster.client().get([1]) == KeyValue(key: [1], value: [5], revision: 3))
        #expect(cluster.asked == ["a", "b"])
    }

    @Test("One attempt of a read may use a part of the timeout, and one of a write all of it")
    func attemptTimeouts() async throws {
        cluster.node("a") { method, _, _ in
            method == ClientMethods.put ? Self.done : GetResponse(found: nil).encoded()
        }
        let client = cluster.client(timeout: .seconds(30))
        _ = try await client.get([1])
        _ = try await client.put([1], [2])
        #expect(cluster.callTimeouts[0] == .seconds(2))
        #expect(cluster.callTimeouts[1] > .seconds(29))
    }

    @Test("An overloaded node is asked again after a pause that doubles up to its limit")
    func overloaded() async throws {
        cluster.node("a") { _, _, call throws(RPCStatus) in
            guard call > 7 else { throw RPCStatus(RaftError(.overloaded, "too much waits")) }
            return Self.done
        }
        _ = try await cluster.client().put([1], [2])
        #expect(cluster.asked == Array(repeating: "a", count: 8))
        #expect(cluster.pauses == [15, 30, 60, 120, 225, 225, 225].map { .milliseconds($0) })
    }

    @Test("Without a leader the client asks every node, pauses between rounds and gives up at its deadline")
    func noLeader() async throws {
        for endpoint in ["a", "b", "c"] {
            cluster.node(endpoint) { _, _, _ throws(RPCStatus) in throw .notLeader() }
        }
        let start = cluster.now
        let error = await error { _ = try await cluster.client(timeout: .seconds(2)).put([1], [2]) }
        #expect(error?.code == .unavailable)
        #expect(error?.outcome == .nothingHappened)
        #expect(error?.message.contains("not the leader in term 9") == true)
        #expect(cluster.now - start >= .seconds(2))
        #expect(cluster.now - start < .seconds(3))
        #expect(Set(cluster.asked) == ["a", "b", "c"])
        #expect(cluster.asked.count <= (cluster.pauses.count + 1) * 3)
        #expect(cluster.pauses.dropLast().allSatisfy { $0 >= .milliseconds(10) && $0 <= .milliseconds(50) })
    }

    @Test("While there is no leader only one call looks for it, and the others wait until it has found one")
    func searchesAlone() async throws {
        let isElected = Locked(false)
        for endpoint in ["a", "b", "c"] {
            cluster.node(endpoint) { _, _, _ throws(RPCStatus) in
                guard isElected.withLock({ $0 }), endpoint == "b" else { throw .notLeader() }
                return Self.done
            }
        }
        let client = cluster.client(timeout: .seconds(1_000_000))
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<50 { group.addTask { _ = try await client.put([1], [2]) } }
            try await until { cluster.pauses.count > 100 }
            isElected.withLock { $0 = true }
            try await group.waitForAll()
        }
        // The shortest pause is that of a call that has just begun to look.
        #expect(cluster.pauses.count { $0 == .milliseconds(15) } == 1)
    }

    @Test("A leader that is elected while the client is trying is found")
    func electedMeanwhile() async throws {
        for endpoint in ["a", "b", "c"] {
            cluster.node(endpoint) { _, _, call throws(RPCStatus) in
                guard call > 10, endpoint == "b" else { throw .notLeader() }
                return Self.done
            }
        }
        _ = try await cluster.client().put([1], [2])
        #expect(cluster.asked.last == "b")
    }

    @Test("Two nodes that name each other as leader are not asked without pauses")
    func hintLoop() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw .notLeader(2, at: "b") }
        cluster.node("b") { _, _, _ throws(RPCStatus) in throw .notLeader(1, at: "a") }
        let error = await error { _ = try await cluster.client(["a", "b"], timeout: .seconds(2)).put([1], [2]) }
        #expect(error?.code == .unavailable)
        #expect(cluster.asked.count <= (cluster.pauses.count + 1) * 4)
    }

    @Test("A refusal by the cluster is reported at once")
    func refused() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw RPCStatus(refusing: "the key is empty") }
        let error = await error { _ = try await cluster.client().put([], [2]) }
        #expect(error == RaftClientError(.refused, "a: the key is empty"))
        #expect(cluster.asked == ["a"])
    }

    @Test("A call that the client's role does not allow is refused at once")
    func notAuthorized() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in
            throw RPCStatus(.permissionDenied, "role metrics may not call Put")
        }
        #expect(await error { _ = try await cluster.client().put([1], [2]) }?.code == .notAuthorized)
        #expect(cluster.asked == ["a"])
    }

    @Test("A node that refuses the certificate is skipped, and the call fails only if all do")
    func unauthenticated() async throws {
        cluster.unreachable("a", .unauthenticated, "certificate expired")
        cluster.node("b") { _, _, _ in Self.done }
        let client = cluster.client(["a", "b"])
        _ = try await client.put([1], [2])
        cluster.disconnect()
        cluster.unreachable("b", .unauthenticated, "certificate expired")
        let error = await error { _ = try await client.put([1], [2]) }
        #expect(error?.code == .notAuthorized)
        #expect(error?.message.contains("certificate expired") == true)
    }

    @Test("A refusal counts also if it arrives between connecting and asking")
    func lateRefusal() async throws {
        cluster.refuseLate("a", "certificate expired")
        let error = await error { _ = try await cluster.client(["a"]).get([1]) }
        #expect(error?.code == .notAuthorized)
        #expect(error?.message.contains("certificate expired") == true)
        #expect(cluster.connected == ["a"])
    }

    @Test("A closed connection is reopened")
    func reconnects() async throws {
        cluster.node("a") { _, _, _ in Self.done }
        let client = cluster.client()
        _ = try await client.put([1], [2])
        cluster.disconnect()
        _ = try await client.put([1], [2])
        #expect(cluster.connected == ["a", "a"])
    }

    @Test("A local read does not make the client take that node for the leader")
    func localRead() async throws {
        cluster.unreachable("a")
        cluster.node("b") { method, _, _ throws(RPCStatus) in
            guard method == ClientMethods.get else { throw .notLeader(3, at: "c") }
            return GetResponse(found: nil).encoded()
        }
        cluster.node("c") { _, _, _ in Self.done }
        let client = cluster.client()
        #expect(try await client.get([1], .local) == nil)
        _ = try await client.put([1], [2])
        _ = try await client.put([1], [2])
        #expect(cluster.asked == ["b", "b", "c", "c"])
    }

    @Test("Reads that any node serves move to the nearest one, also when the leader is known")
    func nearestRead() async throws {
        for endpoint in ["a", "b", "c"] {
            cluster.node(endpoint) { method, _, _ throws(RPCStatus) in
                if method == ClientMethods.get { return GetResponse(found: nil).encoded() }
                guard endpoint == "a" else { throw .notLeader(1, at: "a") }
                return Self.done
            }
        }
        cluster.measure("a", .milliseconds(61))
        cluster.measure("b", .milliseconds(80))
        cluster.measure("c", .microseconds(300))
        let client = cluster.client()
        // The client measures while it makes calls.
        var count = 0
        while cluster.asked.last != "c", count < 10_000 {
            _ = try await client.get([1], .noOlderThan(.seconds(1)))
            cluster.pass(.milliseconds(50))
            count += 1
        }
        for _ in 0..<4 { _ = try await client.put([1], [2]) }
        cluster.pass(.seconds(1))
        _ = try await client.get([1], .local)
        _ = try await client.put([1], [2])
        #expect(cluster.asked.suffix(2) == ["c", "a"])
    }

    @Test("A data center that is cut off costs reads nothing, and is used again when it returns")
    func cutOff() async throws {
        for endpoint in ["a", "b"] { cluster.node(endpoint) { _, _, _ in GetResponse(found: nil).encoded() } }
        cluster.measure("a", .microseconds(300))
        cluster.measure("b", .milliseconds(10))
        let client = cluster.client(["a", "b"])
        _ = try await client.get([1], .local)
        #expect(cluster.asked == ["a"])
        cluster.doubt("a")
        cluster.unreachable("a")
        for _ in 0..<5 {
            _ = try await client.get([1], .local)
            cluster.pass(.milliseconds(100))
        }
        #expect(cluster.asked == ["a"] + Array(repeating: "b", count: 5) && cluster.pauses.isEmpty)
        cluster.disconnect("a")
        cluster.doubt("a", false)
        cluster.node("a") { _, _, _ in GetResponse(found: nil).encoded() }
        while cluster.asked.last != "a" {
            _ = try await client.get([1], .local)
            cluster.pass(.milliseconds(100))
        }
    }

    @Test("A node that does not accept a connection delays the first call by milliseconds only")
    func staggered() async throws {
        cluster.stall("a")
        cluster.node("b") { _, _, _ in GetResponse(found: nil).encoded() }
        let client = cluster.client(["a", "b"])
        async let found = client.get([1], .local)
        try await until { cluster.stalledCount == 1 && cluster.waitingOut == 1 }
        #expect(cluster.connected.isEmpty)
        cluster.pass(.milliseconds(10))
        #expect(try await found == nil)
        #expect(cluster.asked == ["b"] && cluster.connected == ["b"])
        cluster.endStall("a")
        await client.close()
    }

    @Test("A witness is asked for data only once")
    func witness() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw .notLeader(2, at: "b") }
        cluster.node("b") { _, _, _ in GetResponse(found: nil).encoded() }
        let client = cluster.client(["a", "b"])
        for _ in 0..<3 { _ = try await client.get([1], .local) }
        #expect(cluster.asked == ["a", "b", "b", "b"])
    }

    @Test("The first write is forwarded by the node that is connected first")
    func forwardsFirst() async throws {
        let seen = Locked<[Bool]>([])
        cluster.node("a") { _, request, _ throws(RPCStatus) in
            let forwards = try PutRequest(decoding: request).forwards
            seen.withLock { $0.append(forwards) }
            guard forwards else { throw .notLeader(3, at: "c") }
            return Self.done
        }
        cluster.node("c") { _, _, _ in Self.done }
        let client = cluster.client()
        // After a few writes it asks who leads, and goes there as soon as it is connected.
        while cluster.asked.last != "c" { _ = try await client.put([1], [2]) }
        #expect(seen.withLock { $0.prefix(4) } == [true, true, true, false])
    }

    @Test("A write is not forwarded to a leader that was just lost, but goes to its successor")
    func lostLeader() async throws {
        let forwarded = Locked(0)
        cluster.node("a") { _, _, _ in Self.done }
        cluster.node("b") { _, request, call throws(RPCStatus) in
            if try PutRequest(decoding: request).forwards { forwarded.withLock { $0 += 1 } }
            // It notices only after a while that node 1 is gone.
            throw call < 12 ? .notLeader(1, at: "a") : .notLeader(3, at: "c")
        }
        cluster.node("c") { _, _, call throws(RPCStatus) in
            guard call >= 12 else { throw .notLeader(1, at: "a") }
            return Self.done
        }
        let client = cluster.client()
        for _ in 0..<4 { _ = try await client.put([1], [2]) }
        #expect(Set(cluster.asked) == ["a"])
        cluster.doubt("a")
        _ = try await client.put([1], [2])
        #expect(cluster.asked.last == "c" && forwarded.withLock { $0 } == 0)
        #expect(cluster.asked.dropFirst(4).allSatisfy { $0 != "a" })
    }

    @Test("A node that knows why there is no leader is quoted, not a connection that failed later")
    func reason() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in
            throw RPCStatus(RaftError(.notLeader, "no leader is known: nodes 2 and 3 cannot be reached"))
        }
        cluster.unreachable("b")
        cluster.unreachable("c")
        let error = await error { _ = try await cluster.client(timeout: .seconds(1)).put([1], [2]) }
        #expect(error?.code == .unavailable)
        #expect(error?.message.contains("a: no leader is known: nodes 2 and 3 cannot be reached") == true)
    }

    @Test("A linearizable read at a follower does not make the client take it for the leader")
    func followerRead() async throws {
        cluster.node("a") { method, _, _ throws(RPCStatus) in
            if method == ClientMethods.get { return GetResponse(found: nil).encoded() }
            throw .notLeader(3, at: "c")
        }
        cluster.node("c") { method, _, _ in
            method == ClientMethods.get ? GetResponse(found: nil).encoded() : Self.done
        }
        let client = cluster.client(["a", "b", "c"])
        _ = try await client.get([1])
        _ = try await client.put([1], [2])
        _ = try await client.get([1])
        _ = try await client.put([1], [2])
        #expect(cluster.asked == ["a", "a", "c", "c", "c"])
    }

    @Test("While no leader is known, reads return to the node that served the last one")
    func servedRead() async throws {
        cluster.unreachable("a")
        cluster.node("b") { _, _, _ in GetResponse(found: nil).encoded() }
        let client = cluster.client(["a", "b"])
        _ = try await client.get([1])
        _ = try await client.get([1])
        #expect(cluster.asked == ["b", "b"] && cluster.connected.filter { $0 == "a" }.count <= 1)
    }

    @Test("With spread reads the endpoints take turns, but writes go to the leader")
    func spread() async throws {
        for endpoint in ["a", "b", "c"] {
            cluster.node(endpoint) { method, _, _ in
                method == ClientMethods.get ? GetResponse(found: nil).encoded() : Self.done
            }
        }
        let client = cluster.client(["a", "b", "c"], spreadsReads: true)
        _ = try await client.put([1], [2])
        for consistency in [Consistency.linearizable, .local, .lease, .linearizable] {
            _ = try await client.get([1], consistency)
        }
        _ = try await client.put([1], [2])
        #expect(cluster.asked == ["a", "b", "c", "a", "b", "a"])
    }

    @Test(
        "A write with forwarding stays at the node that serves it, which is not taken for the leader")
    func forwards() async throws {
        let seen = Locked<[Bool]>([])
        for endpoint in ["a", "b", "c"] {
            cluster.node(endpoint) { method, request, _ throws(RPCStatus) in
                let forwards =
                    method == ClientMethods.put
                    ? try PutRequest(decoding: request).forwards : try DeleteRequest(decoding: request).forwards
                seen.withLock { $0.append(forwards) }
                return Self.done
            }
        }
        let client = cluster.client(["a", "b", "c"], forwardsWrites: true)
        _ = try await client.put([1], [2])
        _ = try await client.delete([1])
        cluster.disconnect()
        cluster.unreachable("a")
        _ = try await client.put([1], [2])
        _ = try await client.put([1], [2])
        #expect(cluster.asked == ["a", "a", "b", "b"] && seen.withLock { $0 } == [true, true, true, true])
    }

    @Test("A closed client refuses calls, and nothing happened")
    func closed() async throws {
        cluster.node("a") { _, _, _ in Self.done }
        let client = cluster.client()
        _ = try await client.put([1], [2])
        await client.close()
        #expect(await error { _ = try await client.put([1], [2]) }?.code == .cancelled)
    }

    @Test("A cancelled task stops trying")
    func cancelledTask() async throws {
        for endpoint in ["a", "b", "c"] {
            cluster.node(endpoint) { _, _, _ throws(RPCStatus) in throw .notLeader() }
        }
        let client = cluster.client(timeout: .seconds(1_000_000))
        let task = Task { await error { _ = try await client.put([1], [2]) } }
        task.cancel()
        #expect(await task.value?.code == .cancelled)
    }

    @Test("A call that waits for another call's connection ends at its own deadline")
    func ownDeadlineWhileConnecting() async throws {
        cluster.node("a") { _, _, _ in Self.done }
        cluster.stall("a")
        let client = cluster.client(["a"], timeout: .seconds(60))
        async let long = client.put([1], [2])
        try await until { cluster.stalledCount == 1 && cluster.waitingOut == 1 }
        async let short = error { _ = try await client.put([1], [2], timeout: .milliseconds(100)) }
        try await until { cluster.waitingOut == 2 }
        cluster.pass(.milliseconds(150))
        let refused = await short
        #expect(refused?.code == .unavailable && refused?.outcome == .nothingHappened)
        cluster.endStall("a")
        _ = try await long
        #expect(cluster.connected == ["a"])
    }

    @Test("A cancelled call does not wait for its connection")
    func cancelledWhileConnecting() async throws {
        cluster.stall("a")
        let client = cluster.client(["a"])
        let task = Task { await error { _ = try await client.put([1], [2]) } }
        try await until { cluster.stalledCount == 1 && cluster.waitingOut == 1 }
        task.cancel()
        #expect(await task.value?.code == .cancelled)
        cluster.endStall("a")
        await client.close()
    }

    @Test("A new call avoids a node that does not respond if there is another one")
    func doubt() async throws {
        for endpoint in ["a", "b"] { cluster.node(endpoint) { _, _, _ in Self.done } }
        let client = cluster.client(["a", "b"], timeout: .seconds(5))
        _ = try await client.put([1], [2])
        #expect(cluster.asked == ["a"])
        cluster.doubt("a")
        _ = try await client.put([1], [3])
        #expect(cluster.asked == ["a", "b"])
        // No node is left, so nothing is sent and the call says so. A node that responds again is asked again.
        _ = try await client.put([1], [4])
        cluster.doubt("b")
        let failure = await error { _ = try await client.put([1], [5]) }
        #expect(failure?.code == .unavailable && failure?.outcome == .nothingHappened)
        #expect(failure?.message.contains("the node does not answer") == true)
        cluster.doubt("a", false)
        _ = try await client.put([1], [6])
        #expect(cluster.asked == ["a", "b", "b", "a"])
        // With a single node there is no alternative.
        let alone = cluster.client(["b"])
        _ = try await alone.put([1], [7])
        #expect(cluster.asked.last == "b")
    }

    @Test("An unreadable response leaves a write's outcome unknown")
    func unreadableResponse() async throws {
        cluster.node("a") { _, _, _ in [0xFF] }
        #expect(await error { _ = try await cluster.client().put([1], [2]) }?.code == .outcomeUnknown)
    }

    @Test("A node's status is requested only from that node")
    func status() async throws {
        let sent = MemberStatus(
            id: 2, cluster: "dev", role: "follower", term: 9, leader: nil, last: LogID(term: 9, index: 40), commit: 39,
            applied: 38, snapshot: 0, members: [], configuration: .zero, isJoint: false, isRemoved: false, peers: [],
            failureTolerance: nil, transfer: nil, stopReason: nil)
        cluster.node("b") { method, _, _ throws(RPCStatus) in
            guard method == ClientMethods.status else { throw RPCStatus(.unimplemented, "what?") }
            return sent.encoded()
        }
        #expect(try await cluster.client().status(of: "b") == sent)
        cluster.unreachable("c")
        #expect(await error { _ = try await cluster.client().status(of: "c") }?.code == .unavailable)
        #expect(cluster.connected == ["b", "c"])
    }

    @Test("A member is added with its zone, which is set again for a leader of 0.8.0 at cluster version 1")
    func addsMember() async throws {
        let cluster = FakeCluster()
        let requests = Locked<[ConfigurationRequest]>([])
        cluster.node("a") { _, request, _ throws(RPCStatus) in
            let change = try ChangeMembershipRequest(decoding: request)
            requests.withLock { $0.append(change.request) }
            return []
        }
        try await cluster.client().addMember(4, at: "d:1", zone: "oslo")
        let add = ConfigurationRequest.add(4, address: "d:1", promotedWhenReady: nil, zone: "oslo")
        #expect(requests.withLock { $0 } == [add, .zone(4, "oslo")])
    }

    @Test("A complete membership change is sent to the leader, and waits while another change is in progress")
    func changesMembers() async throws {
        let cluster = FakeCluster()
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw .notLeader(2, at: "b") }
        cluster.node("b") { method, request, call throws(RPCStatus) in
            #expect(method == ClientMethods.changeMembership)
            let change = try ChangeMembershipRequest(decoding: request)
            #expect(change.request == .membership(.add(4, address: "d:1")) && change.waiting)
            #expect(change.seen == LogID(term: 3, index: 41))
            if call < 4 { throw RPCStatus(RaftError(.changeInProgress, "another")) }
            return []
        }
        try await cluster.client().changeMembership(
            .add(4, address: "d:1"), waiting: true, ifUnchangedSince: LogID(term: 3, index: 41))
        #expect(cluster.asked == ["a", "b", "b", "b"])
    }
}
