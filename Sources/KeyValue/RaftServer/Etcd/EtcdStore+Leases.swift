internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension EtcdStore {
    func grantLease(_ request: EtcdLeaseGrant, for caller: EtcdCaller, answer: @escaping Answer<EtcdLease>) {
        let longest = Int64(KeyValueLimits.leaseMilliseconds.upperBound / 1000)
        guard request.seconds <= longest else { return answer(.failure(EtcdError.leaseTooLong)) }
        // Like etcd, which grants its shortest time to those who want less.
        let seconds = max(request.seconds, Int64(KeyValueLimits.leaseMilliseconds.lowerBound / 1000))
        let milliseconds = UInt64(seconds) * 1000
        guard request.id != 0 else {
            return propose(.grant(milliseconds: milliseconds), ClientMethods.grantLease, caller, answer) { applied in
                guard case .granted(let lease) = applied.output else { return nil }
                return EtcdLease(id: Int64(bitPattern: lease), seconds: seconds)
            }
        }
        let grant = NestedTransaction(
            then: [.grant(lease: UInt64(bitPattern: request.id), milliseconds: milliseconds)])
        propose(.transaction(KeyValueTransaction(grant)), ClientMethods.grantLease, caller, answer) { applied in
            guard case .transaction = applied.output else { return nil }
            return EtcdLease(id: request.id, seconds: seconds)
        }
    }

    func revokeLease(_ id: Int64, for caller: EtcdCaller, answer: @escaping Answer<Int64>) {
        let checked: Answer<Int64?> = { result in
            answer(result.flatMap { revision in revision.map { .success($0) } ?? .failure(EtcdError.leaseNotFound) })
        }
        propose(.revoke(lease: UInt64(bitPattern: id)), ClientMethods.revokeLease, caller, checked) { applied in
            guard case .revoked(let wasThere, _) = applied.output else { return nil }
            return .some(wasThere ? applied.revision : nil)
        }
    }

    func keepLeaseAlive(_ id: Int64, for caller: EtcdCaller, answer: @escaping Answer<Int64?>) {
        let request = LeaseRequest(lease: UInt64(bitPattern: id), forwards: true).encoded()
        askLeader(ClientMethods.keepLease, request, caller, answer) { bytes throws(RPCStatus) in
            let response = try LeaseResponse(decoding: bytes)
            return response.lease == nil ? nil : Int64(clamping: response.milliseconds / 1000)
        }
    }

    func leaseTimeToLive(
        _ id: Int64, withKeys: Bool, for caller: EtcdCaller, answer: @escaping Answer<EtcdLeaseTimes?>
    ) {
        let lease = UInt64(bitPattern: id)
        // The keys may be too many for a message between members, so this node reads them itself.
        let addKeys: Answer<EtcdLeaseTimes?> = { [self] result in
            guard withKeys, case .success(let times?) = result else { return answer(result) }
            read(.linearizable, caller, answer) { state, size in
                try state.check(lease: lease, state.rights(of: caller.principal), writes: false)
                var whole = times
                whole.keys = try state.keys(ofLease: lease)
                try size.room.check(whole.keys.reduce(0) { $0 + $1.count })
                return try state.leaseMilliseconds(lease).map { _ in whole }
            }
        }
        let request = LeaseStatusRequest(lease: lease, includesKeys: false).encoded()
        askLeader(ClientMethods.leaseStatus, request, caller, addKeys) { bytes throws(RPCStatus) in
            try LeaseStatusResponse(decoding: bytes).status.map { status in
                EtcdLeaseTimes(
                    remainingSeconds: Int64(clamping: status.leftMilliseconds / 1000),
                    grantedSeconds: Int64(clamping: status.milliseconds / 1000), keys: [])
            }
        }
    }

    /// Makes a call of our own clients that only the leader can answer. The service forwards it.
    private func askLeader<Value>(
        _ method: Method, _ request: [UInt8], _ caller: EtcdCaller, after wait: LeaderWait? = nil,
        _ answer: @escaping Answer<Value>, _ decode: @escaping @Sendable ([UInt8]) throws(RPCStatus) -> Value
    ) {
        let timeout = caller.timeout ?? .seconds(5)
        DirectService(table, principal: caller.principal).call(
            method, request, timeout: wait?.rest(of: timeout) ?? timeout
        ) { [self] result in
            do throws(RPCStatus) { answer(.success(try decode(try result.get()))) } catch {
                let isLeaderless = error.detail?.kind == .notLeader
                fail(RPCStatus(etcd: error), isLeaderless: isLeaderless, after: wait, caller, answer) { [self] wait in
                    askLeader(method, request, caller, after: wait, answer, decode)
                }
            }
        }
    }

    func leases(for caller: EtcdCaller, answer: @escaping Answer<[Int64]>) {
        read(.linearizable, caller, answer) { state, size in
            let rights = state.rights(of: caller.principal)
            let ids = try state.leaseTimes().filter { try state.allows(lease: $0.id, rights, writes: false) }.map {
                Int64(bitPattern: $0.id)
            }
            try size.room.check(ids.count * 12)
            return ids
        }
    }
}
