internal import RaftPlatform

// The steps of `raft cert revoke` that call the cluster. They connect to revoked members too: without the list, those would
// go on serving revoked clients.

extension CertRevoke {
    /// Refuses a revocation that would shut out this administrator, or members that the cluster needs.
    ///
    /// - Returns: the members that must get the list, or why no member answers.
    func checkCluster(_ options: ClientOptions, _ folder: AuthorityFolder, _ chosen: [AuthorityFolder.Issued])
        async throws
        -> Result<CertificateSurvey, Failure>
    {
        let context: ClusterContext
        let own: [CertificateID]
        do throws(Failure) {
            context = try options.loadContext()
            own = try context.tls(.admin).context.status.chain
        } catch {
            // The authority may be on a machine that reaches no cluster. The list is then carried there.
            guard self.context == nil else { throw error }
            let path = options.context ?? ""
            return .failure(
                Failure(.unavailable, access(path, F_OK) == 0 ? error.message : "no context file at \(path)"))
        }
        let added = Set(serial + chosen.map(\.info.serial))
        let authority = folder.authority.keyHash
        guard !own.contains(where: { $0.authority == authority && added.contains($0.serial) }) else {
            throw Failure(
                .refused,
                "the context's own certificate would be revoked, and nothing was changed; run `raft cert rotate` on it, and then revoke with --earlier"
            )
        }
        let listed = try folder.revocations(in: crl, alsoTrusting: context.ca).serials
        var revoked = listed
        revoked.insert(added, of: authority)

        let survey: CertificateSurvey
        do {
            survey = try await options.withAdmin(admitsRevoked: true) { try await CertificateSurvey.gather($0, $1) }
        } catch let failure as Failure {
            return .failure(failure)
        }
        guard force || !own.contains(where: revoked.contains) else {
            throw Failure(
                .refused,
                "\(crl) revokes the context's own certificate, and nothing was changed; run `raft cert rotate` on it first, or add --force"
            )
        }
        var expiries: [NodeID: Int64] = [:]
        for issued in chosen + folder.issued() {
            // An earlier command may have revoked a current certificate without sending the list.
            let isListed = revoked.contains(CertificateID(authority: authority, serial: issued.info.serial))
            guard added.contains(issued.info.serial) || isListed && !issued.isReplaced else { continue }
            if let id = issued.node { expiries[id] = max(expiries[id] ?? .min, issued.info.notAfter) }
        }
        let shutOut = survey.members(shutOutBy: revoked, expiries: expiries)
        if !force, !shutOut.isEmpty {
            // A member that was revoked a moment ago still answers this client, and may look sound.
            let alreadyOut = survey.members.filter { survey.certificates[$0]?.isRevoked == true }
            try await checkStopping(shutOut.union(alreadyOut), options)
        }
        // An earlier revocation may have been meant for another cluster, such as a drill.
        let besides = survey.members(shutOutBy: listed, expiries: [:]).subtracting(chosen.compactMap(\.node))
        if !added.isEmpty, !besides.isEmpty {
            Console.error(
                "\(crl) has an earlier revocation that also shuts out \(besides.sorted().named); if that was not meant, install new certificates there"
            )
        }
        return .success(survey)
    }

    private func checkStopping(_ ids: Set<NodeID>, _ options: ClientOptions) async throws {
        let refusal = try await options.withAdmin(admitsRevoked: true) {
            try await StopCheck.refusal(ofStopping: ids, $0, $1, ignoresStrangers: true)
        }
        guard let refusal else { return }
        throw Failure(
            .refused,
            "the list would shut out \(ids.sorted().named), which may not stop now: \(refusal). Nothing was changed; install new certificates there first, or add --force"
        )
    }

    /// Fails unless every endpoint has stored the list, and none knows that a serial is of another authority.
    func send(
        to checked: Result<[String], Failure>, _ options: ClientOptions, of authority: CertificateAuthority,
        uncertainSerials: [String]
    )
        async throws
    {
        let repeatAdvice =
            "no member has confirmed the list, so revoked keys may still work; send it with `raft cert revoke --context FILE`"
        // A cluster that could not be checked gets nothing, even if it would answer now.
        let endpoints = try checked.mapError { Failure($0.code, "\($0.message); \(repeatAdvice)") }.get()
        // A member may not know an intermediate.
        let signer = try authority.certificatePEM()
        let all = PEMText(try PlainFile.bytes(crl)).text
        let own = OfflineRevocations(lists: all, authorities: [signer]).neededLists
        let answers = try await options.withAdmin(admitsRevoked: true) { client, _ in
            await client.askEach(endpoints) { endpoint in
                let answer = try await client.addRevocations(
                    Array((all + signer).utf8), uncertainSerials: uncertainSerials, at: endpoint)
                // It has taken some list, which may be that of another authority.
                if own != all { _ = try await client.addRevocations(Array((own + signer).utf8), at: endpoint) }
                return answer
            }
        }
        for (endpoint, result) in answers {
            let answer = CertReload.Answer(
                endpoint: endpoint, result: result.map { ($0.certificates, $0.droppedCount) })
            try Console.out(answer.line + "\n", orExitWith: .unwritten)
        }
        if let valid = answers.compactMap({ try? $0.result.get().stillAdmitted }).first {
            throw Failure(
                .refused,
                "\(MemberText.escaped(valid)) stays valid; \(Self.otherAuthorityAdvice). If you have meant another certificate with that serial, of this authority, that one is revoked"
            )
        }
        let errors = answers.compactMap(\.result.failure)
        guard let error = errors.first else { return }
        let failure = Failure(error)
        let advice =
            errors.count < answers.count
            ? "the revocation is final, and the others pass the list on, except to revoked members" : repeatAdvice
        throw Failure(failure.code, "\(failure.message); \(advice)")
    }
}
