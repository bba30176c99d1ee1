internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

// Members and maintenance.

extension EtcdStore {
    var members: [EtcdMember] {
        guard let configuration = node.status.configuration else { return [] }
        return configuration.members.map { member in
            // A witness serves no clients, so they must not learn of it.
            let address = MemberAddress(member.address)
            let urls = ["https://\(address.client)"]
            return EtcdMember(
                id: member.id.rawValue, name: "\(member.id)", peerURLs: address.peer.map { ["https://\($0)"] } ?? urls,
                clientURLs: member.isWitness ? [] : urls,
                isLearner: !configuration.isVoter(member.id))
        }
    }

    func changeMembers(
        _ change: EtcdMemberChange, for caller: EtcdCaller, answer: @escaping Answer<EtcdMemberChangeResponse>
    ) {
        let request: MembershipRequest
        switch change {
        case .add:
            return answer(
                .failure(
                    RPCStatus(.unimplemented, "the operator chooses the id of a new member; use `raft member add`")))
        case .remove(let id): request = .remove(NodeID(id))
        case .promote(let id): request = .promote(NodeID(id))
        case .update(let id, let urls):
            guard let address = Self.address(urls) else { return answer(.failure(EtcdError.memberBadURLs)) }
            let old = MemberAddress(node.status.configuration?.address(of: NodeID(id)) ?? "")
            request = .changeAddress(NodeID(id), to: old.peer == nil ? address : "\(old.client)+\(address)")
        }
        changeMembers(request, caller) { [self] result in
            answer(result.map { EtcdMemberChangeResponse(members: members(after: change)) })
        }
    }

    /// Makes a change here if this node leads. Otherwise asks the leader, because clients do not look for it.
    ///
    /// With a separate listener for members, `etcdctl member update` changes only the second part of an address.
    private func changeMembers(
        _ request: MembershipRequest, _ caller: EtcdCaller, after wait: LeaderWait? = nil,
        _ answer: @escaping Answer<Void>
    ) {
        let timeout = caller.timeout ?? Self.longestCall
        front.audit.begin(.members, by: caller.principal, request.action) { [self] audited in
            node.membership.perform(request, timeout: wait?.rest(of: timeout) ?? timeout) { [self] result in
                audited?.end(failure: result.failure)
                guard case .failure(let error) = result else { return answer(.success(())) }
                if error.code == .notLeader, let leader = error.leader, leader.id != node.withStatus({ $0.id }) {
                    return changeMembers(request, caller, at: leader, answer)
                }
                let isLeaderless = error.code == .notLeader || error.code == .notCommittedInTerm
                fail(RPCStatus(etcd: error), isLeaderless: isLeaderless, after: wait, caller, answer) { [self] wait in
                    changeMembers(request, caller, after: wait, answer)
                }
            }
        }
    }

    private func changeMembers(
        _ request: MembershipRequest, _ caller: EtcdCaller, at leader: LeaderHint, _ answer: @escaping Answer<Void>
    ) {
        let order = ChangeMembershipRequest(.membership(request)).encoded()
        callLeader(ClientMethods.changeMembership, order, caller, leader) { result in
            answer(result.map { _ in }.mapError { RPCStatus(etcd: $0) })
        }
    }

    /// The members after a successful change, of which this node may not have heard yet.
    private func members(after change: EtcdMemberChange) -> [EtcdMember] {
        switch change {
        case .add: members
        case .remove(let id): members.filter { $0.id != id }
        case .promote(let id):
            members.map { member in
                var member = member
                if member.id == id { member.isLearner = false }
                return member
            }
        case .update(let id, let urls):
            members.map { member in
                var member = member
                if member.id == id {
                    (member.peerURLs, member.clientURLs) = (
                        urls, member.clientURLs == member.peerURLs ? urls : member.clientURLs
                    )
                }
                return member
            }
        }
    }

    /// The address in the only URL of a member.
    private static func address(_ urls: [String]) -> String? {
        guard urls.count == 1, let url = urls.first, url.hasPrefix("https://") else { return nil }
        let address = String(url.dropFirst("https://".count))
        return MemberText.fault(ofAddress: address) == nil ? address : nil
    }

    func status(for caller: EtcdCaller, answer: @escaping Answer<EtcdStatus>) {
        look(.local, caller, answer) { [node, quota] machine in
            let status = node.status
            var answer = EtcdStatus()
            let usage = try machine.usage()
            answer.storedBytes = Int64(usage.fileBytes)
            answer.usedBytes = Int64(min(usage.byteCount + usage.historyBytes, usage.fileBytes))
            answer.quotaBytes = Int64(quota() ?? usage.quota ?? 0)
            answer.leader = status.leader?.id.rawValue ?? 0
            answer.commitIndex = status.commitIndex.rawValue
            answer.appliedIndex = status.lastApplied.rawValue
            answer.isLearner = status.role == .learner
            if status.leader == nil { answer.problems.append(EtcdError.noLeader.message) }
            if let shortage = status.logShortage { answer.problems.append(shortage.message) }
            if usage.isFull { answer.problems.append(EtcdError.noSpace.message) }
            return answer
        }
    }

    func alarm(_ request: EtcdAlarmRequest, for caller: EtcdCaller, answer: @escaping Answer<[EtcdAlarm]>) {
        guard request == .list else {
            return answer(
                .failure(
                    RPCStatus(
                        .unimplemented,
                        "nobody switches an alarm: it begins and ends with its cause; for NOSPACE, delete keys or free the disk"
                    )))
        }
        look(.local, caller, answer) { [node] machine in
            let (status, usage) = (node.status, try machine.usage())
            var full = Set(usage.quotas.filter { $0.byteCount <= usage.byteCount }.map(\.member))
            if status.logShortage != nil { full.insert(status.id.rawValue) }
            return status.differingMembers.map { EtcdAlarm(member: $0.rawValue, .corrupt) }
                + full.sorted().map { EtcdAlarm(member: $0, .noSpace) }
        }
    }

    func hash(atRevision revision: Int64, for caller: EtcdCaller, answer: @escaping Answer<EtcdHash>) {
        look(.local, caller, answer) { [self] machine in
            // It would tell a client when the keys of others are as it has guessed.
            if caller.principal.role != .admin {
                try machine.reader().rights(of: caller.principal)?.checkRead(KeyRange())
            }
            let newest = self.revision
            guard revision <= Int64(clamping: machine.current) else { throw EtcdError.futureRevision }
            guard revision <= 0 || revision > Int64(clamping: machine.compacted) else { throw EtcdError.compacted }
            guard revision <= 0 || revision >= newest, let digest = machine.stateDigest else {
                throw RPCStatus(
                    .unimplemented,
                    "there is a checksum only of the newest revision; the leader compares the members by itself, and `raft status` shows the result"
                )
            }
            return EtcdHash(
                hash: UInt32(truncatingIfNeeded: digest), revision: newest,
                // The first revision that can be read; as in etcd, -1 before the first compaction.
                compactRevision: machine.compacted == 0 ? -1 : Int64(clamping: machine.compacted) + 1)
        }
    }

    func defragment(for caller: EtcdCaller, answer: @escaping Answer<Void>) {
        // The state gives its space back by itself. This only does the first step at once.
        front.audit.begin(.maintenance, by: caller.principal, "defragment") { [self] audited in
            let recorded: Answer<Void> = { result in
                audited?.end(status: result.failure)
                answer(result)
            }
            look(.local, caller, recorded) { _ = try $0.clean() }
        }
    }

    func moveLeader(to member: UInt64, for caller: EtcdCaller, answer: @escaping Answer<Void>) {
        front.audit.begin(.leadership, by: caller.principal, "transfer the leadership to member \(member)") {
            [self] audited in
            node.leadership.transfer(to: NodeID(member)) { outcome in
                // For etcd's clients, a transfer to the leader succeeds.
                let result = outcome.failure?.code == .alreadyLeader ? .success(()) : outcome
                audited?.end(failure: result.failure)
                answer(
                    result.mapError { error in
                        switch error.code {
                        case .notLeader: EtcdError.notLeader
                        case .transferTimedOut: EtcdError.timedOut
                        case .stopped: EtcdError.stopped
                        default: EtcdError.badTransferee
                        }
                    })
            }
        }
    }
}
