internal import Raft
internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftProcess
internal import RaftTransport

extension ClientService {
    func offerLeases(_ table: inout ServiceTable) {
        table.register(ClientMethods.grantLease, GrantLeaseRequest.init(decoding:)) { call, request in
            if let reason = KeyValueLimits.refusal(leaseMilliseconds: request.milliseconds) {
                return call.fail(RPCStatus(refusing: reason))
            }
            self.propose(
                .grant(milliseconds: request.milliseconds), WriteContext(call, request.session, request.forwards)
            ) {
                output in
                guard case .granted(let lease) = output else { return nil }
                return LeaseResponse(lease: lease, milliseconds: request.milliseconds).encoded()
            }
        }
        table.register(ClientMethods.revokeLease, LeaseRequest.init(decoding:)) { call, request in
            self.propose(.revoke(lease: request.lease), WriteContext(call, request.session, request.forwards)) {
                output in
                guard case .revoked(let wasThere, let keyCount) = output else { return nil }
                return LeaseResponse(lease: wasThere ? request.lease : nil, keyCount: keyCount).encoded()
            }
        }
        table.register(ClientMethods.keepLease, LeaseRequest.init(decoding:), isForwardable: true) { call, request in
            self.leases.keepAlive(request.lease, for: call.principal.name, within: call.timeout) { result in
                switch result {
                case .failure(let error): self.fail(call, error, forwards: request.forwards)
                case .success(let milliseconds):
                    call.respond(
                        LeaseResponse(
                            lease: milliseconds.map { _ in request.lease }, milliseconds: milliseconds ?? 0
                        ).encoded())
                }
            }
        }
        table.register(ClientMethods.leaseStatus, LeaseStatusRequest.init(decoding:), isForwardable: true) {
            call, request in
            self.leases.status(of: request.lease, for: call.principal.name, within: call.timeout) { result in
                switch result {
                case .failure(let error): self.fail(call, error, forwards: request.forwards)
                case .success(let status?) where request.includesKeys:
                    self.read(.local, call) { state in
                        try state.check(lease: status.id, state.rights(of: call.principal), writes: false)
                        var whole = status
                        whole.keys = try state.keys(ofLease: status.id)
                        return LeaseStatusResponse(try state.leaseMilliseconds(status.id).map { _ in whole })
                            .encoded()
                    }
                case .success(let status): call.respond(LeaseStatusResponse(status).encoded())
                }
            }
        }
        table.register(ClientMethods.listLeases) { call in
            self.read(.linearizable, call) { state in
                let rights = state.rights(of: call.principal)
                return ListLeasesResponse(
                    leases: try state.leases().filter { try state.allows(lease: $0.id, rights, writes: false) }
                ).encoded()
            }
        }
    }

    /// Fails a call that only the leader can serve, or forwards it to the leader.
    private func fail(_ call: ServerCall, _ error: RaftError, forwards: Bool) {
        if error.code == .notAuthorized { audit?.recordRefusal(of: call.principal, error.message) }
        guard error.code == .notLeader, forwards, !call.isForwarded, let forwardToLeader,
            let leader = error.leader ?? node.status.leader, leader.id != node.status.id
        else { return call.fail(RPCStatus(error)) }
        forwardToLeader(call, leader, RPCStatus(error))
    }
}
