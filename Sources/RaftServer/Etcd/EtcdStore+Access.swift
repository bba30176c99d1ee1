internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension EtcdStore {
    func accessRules(for caller: EtcdCaller, answer: @escaping Answer<AccessRules>) {
        look(.linearizable, caller, answer) { $0.published.policy.rules }
    }

    func changeAccess(_ change: AccessChange, for caller: EtcdCaller, answer: @escaping Answer<Void>) {
        changeAccess(change, caller, after: nil, answer)
    }

    private func changeAccess(
        _ change: AccessChange, _ caller: EtcdCaller, after wait: LeaderWait?, _ answer: @escaping Answer<Void>
    ) {
        let timeout = caller.timeout ?? Self.longestCall
        let options = ProposalOptions(
            timeout: wait?.rest(of: timeout) ?? timeout,
            forwarding: .toLeader(for: forwardedCaller(caller.principal, ClientMethods.changeAccess)))
        node.changeAccess(change, by: caller.principal, options: options, front.audit) { [self] result in
            switch result {
            case .success(let revision): whenApplied(revision, caller, answer)
            case .failure(let error):
                let status = (error.cause as? RefusalReason).map(RPCStatus.init(etcd:)) ?? RPCStatus(etcd: error)
                fail(status, isLeaderless: error.code == .notLeader, after: wait, caller, answer) { [self] wait in
                    changeAccess(change, caller, after: wait, answer)
                }
            }
        }
    }

    func noteRefusal(of principal: Principal, _ reason: String) { front.audit?.recordRefusal(of: principal, reason) }
}
