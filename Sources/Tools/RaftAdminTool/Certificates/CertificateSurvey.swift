/// The nodes or hosts of a cluster, and the certificates that they use.
struct CertificateSurvey {
    /// The addresses in the context file, and those that the members have named.
    var endpoints: [String]
    /// The ids that the cluster, or one of its groups, has in its configuration.
    var members: Set<NodeID>
    /// The certificates of the members that have answered.
    var certificates: [NodeID: MemberStatus.Certificates] = [:]
    /// Why those that have answered are not the cluster that serves; nil if they are.
    var doubt: String?

    /// Returns the members that a revocation shuts out, or may shut out.
    ///
    /// - Parameters:
    ///   - revoked: all that the list revokes. An earlier command may have added to it without sending it.
    ///   - expiries: for each node with revoked certificates that it may still use, when the last of those expires.
    func members(shutOutBy revoked: RevokedSerials, expiries: [NodeID: Int64]) -> Set<NodeID> {
        members.filter { id in
            // The others may reach a member that this command does not.
            guard let own = certificates[id] else { return expiries[id] != nil }
            if own.isRevoked { return false }
            return own.inUse.compactMap(CertificateID.init(text:)).contains(where: revoked.contains)
        }
    }
}

extension CertificateSurvey {
    /// - Throws: if nobody answers.
    static func gather(_ client: AdminClient, _ context: ClusterContext) async throws -> CertificateSurvey {
        if let table = try await StopCheck.groups(client, context, allowsConflict: true) {
            return CertificateSurvey(table)
        }
        return CertificateSurvey(try await Status.gather(client, context, allowsConflict: true))
    }

    private init(_ table: GroupTable) {
        self.init(endpoints: table.hosts.map(\.endpoint), members: Set(table.rows.flatMap(\.replica.voters)))
        for list in table.lists { certificates[list.host] = list.certificates }
        doubt = Self.doubt(aboutGenerations: table.lists.map { $0.safeguards?.generation })
    }

    private init(_ cluster: ClusterStatus) {
        let answers = cluster.nodes.compactMap(\.status)
        let newest = cluster.leading ?? answers.max { ($0.commit, $0.last) < ($1.commit, $1.last) }
        self.init(
            endpoints: cluster.nodes.map { $0.answeredAt ?? $0.address }, members: Set(newest?.members.map(\.id) ?? []))
        for answer in answers { certificates[answer.id] = answer.certificates }
        doubt = Self.doubt(aboutGenerations: answers.map { $0.safeguards?.generation })
        if members.isEmpty { doubt = "nodes that belong to no cluster yet" }
    }

    private static func doubt(aboutGenerations generations: [UInt64?]) -> String? {
        let known = generations.compactMap(\.self)
        return !known.isEmpty && known.allSatisfy(Succession.isDrill) ? "the members of a drill" : nil
    }
}
