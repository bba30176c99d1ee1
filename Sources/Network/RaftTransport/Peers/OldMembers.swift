package import NIOCore
internal import NIOPosix
package import Raft

/// Asks the members of an old cluster, before a recovery, whether they have a leader and where their logs end.
///
/// All are asked at once, so members that hang or are gone cost one timeout together. The questions change nothing.
package struct OldMembers: Sendable {
    private let survivor: Survivor
    private let group: any EventLoopGroup
    private let timeout: Duration

    /// - Parameter timeout: for each connection, and for each answer.
    package init(of survivor: Survivor, on group: any EventLoopGroup, timeout: Duration = .seconds(5)) {
        self.survivor = survivor
        self.group = group
        self.timeout = timeout
    }

    /// Returns the answers, in the order of the ids. Silent members have none.
    ///
    /// - Parameter routes: has the survivor's certificates.
    package func ask(_ routes: PeerRoutes) async -> [OldMember] {
        let answers = await forEachAddress { id, address in
            let tls = address.peer == nil ? routes.main : routes.peers ?? routes.main
            return await ask(id, at: address.peer ?? address.client, tls)
        }
        return answers.sorted { $0.node < $1.node }
    }

    /// The members at whose addresses anything accepts a connection. That much can be told without a certificate.
    package func listening() async -> [NodeID] {
        let found: [NodeID] = await forEachAddress { id, address in
            guard let target = try? Endpoint(address.peer ?? address.client) else { return nil }
            let attempt = ClientBootstrap(group: group).connectTimeout(timeout.timeAmount)
                .connect(host: target.host, port: target.port)
            guard let channel = try? await attempt.get() else { return nil }
            channel.close(promise: nil)
            return id
        }
        return Set(found).sorted()
    }

    /// The survivor's own address counts too: its directory may be a copy of one that runs.
    private func forEachAddress<Answer: Sendable>(
        _ body: @escaping @Sendable (NodeID, MemberAddress) async -> Answer?
    ) async -> [Answer] {
        let members = Dictionary(survivor.knownMembers.map { ($0.address, $0.id) }) { newest, _ in newest }
        return await withTaskGroup(of: Answer?.self) { tasks in
            for (address, id) in members { tasks.addTask { await body(id, MemberAddress(address)) } }
            var answers: [Answer] = []
            for await answer in tasks { if let answer { answers.append(answer) } }
            return answers
        }
    }

    private func ask(_ id: NodeID, at endpoint: String, _ tls: TLSContext) async -> OldMember? {
        let connection: RPCConnection
        do throws(RPCStatus) {
            connection = try await RPCConnection.connect(
                to: endpoint, tls: tls, purpose: .peer, on: group, timeout: timeout)
        } catch {
            return Self.member(id, after: error)
        }
        // Another member may have taken the address over.
        let node = connection.server.node ?? id
        let answer: OldMember?
        do throws(RPCStatus) { answer = try await report(of: node, on: connection) } catch {
            answer = Self.member(node, after: error)
        }
        await connection.close()
        return answer
    }

    private func report(of node: NodeID, on connection: RPCConnection) async throws(RPCStatus) -> OldMember {
        do throws(RPCStatus) {
            return try OldMember(node, decoding: try await connection.call(PeerMethods.report, [], timeout: timeout))
        } catch {
            guard error.code == .unimplemented else { throw error }
            return try await PreVoteInquiry(of: survivor, on: connection, timeout: timeout).run(node, on: group.any())
        }
    }

    /// A member that refuses the question is not lost, and may hold anything. One that is revoked no longer counts.
    private static func member(_ id: NodeID, after failure: RPCStatus) -> OldMember? {
        let isSilent = [.unavailable, .deadlineExceeded, .cancelled].contains(failure.code)
        let isRevoked = failure.isRevocation && !failure.isOwnRevocation
        guard !isSilent, !isRevoked else { return nil }
        var member = OldMember(id, end: .unknown(because: "runs, but cannot be asked (\(failure.message))"))
        member.refusesQuestion = true
        return member
    }
}
