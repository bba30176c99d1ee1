internal import CEtcdProtos
internal import Raft
internal import RaftTransport

/// `etcdserverpb.Maintenance`: the state of a node, and what operators do with it.
struct MaintenanceService {
    let backend: any EtcdBackend

    func offer(_ calls: inout CallTable) {
        let nothing = MessageShape(etcd__nothing__init)
        calls.register(
            "etcdserverpb.Maintenance/Status", Callers.all, also: Callers.monitors, pages: ["maintenance/status"],
            nothing,
            MessageShape(etcd__status_response__init),
            .unary { [backend] call in
                backend.status(for: call.caller) { result in
                    call.answer(
                        result.map { status in
                            let header = backend.header
                            return header.response {
                                $0.put(status, version: EtcdServices.version, term: header.term)
                            }
                        })
                }
            })
        calls.register(
            "etcdserverpb.Maintenance/Alarm", Callers.all, also: Callers.monitors, pages: ["maintenance/alarm"],
            MessageShape(etcd__alarm_request__init), MessageShape(etcd__alarm_response__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    let request = try EtcdAlarmRequest(decoding: call.request)
                    guard request == .list || Callers.administrators.contains(call.caller.principal.role) else {
                        throw backend.refusal(of: call.caller.principal, "switching an alarm")
                    }
                    backend.alarm(request, for: call.caller) { result in
                        call.answer(result.map { alarms in backend.header.response { $0.put(alarms) } })
                    }
                }
            })
        calls.register(
            "etcdserverpb.Maintenance/Hash", Callers.all, pages: ["maintenance/hash"], nothing,
            MessageShape(etcd__hash_response__init),
            .unary { [backend] call in
                backend.hash(atRevision: 0, for: call.caller) { result in
                    call.answer(
                        result.map { hash in
                            backend.header.at(hash.revision).response { $0.put(2, UInt64(hash.hash)) }
                        })
                }
            })
        calls.register(
            "etcdserverpb.Maintenance/HashKV", Callers.all, pages: ["maintenance/hashkv"],
            MessageShape(etcd__hash_kvrequest__init), MessageShape(etcd__hash_response__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    let revision = try HashRequest.decodeRevision(call.request)
                    backend.hash(atRevision: revision, for: call.caller) { result in
                        call.answer(
                            result.map { hash in
                                backend.header.response {
                                    $0.put(2, UInt64(hash.hash))
                                    $0.put(3, hash.compactRevision)
                                    $0.put(4, hash.revision)
                                }
                            })
                    }
                }
            })
        offerOperations(&calls)
    }

    private func offerOperations(_ calls: inout CallTable) {
        let (nothing, done) = (MessageShape(etcd__nothing__init), MessageShape(etcd__done__init))
        // These two answer without a header, like etcd.
        calls.register(
            "etcdserverpb.Maintenance/Defragment", Callers.administrators, pages: ["maintenance/defragment"], nothing,
            done,
            .unary { [backend] call in
                backend.defragment(for: call.caller) { result in call.answer(result.map { [] }) }
            })
        calls.register(
            "etcdserverpb.Maintenance/MoveLeader", Callers.administrators,
            pages: ["maintenance/transfer-leadership"], MessageShape(etcd__move_leader_request__init), done,
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    backend.moveLeader(to: try MoveLeaderRequest.decodeTarget(call.request), for: call.caller) {
                        result in call.answer(result.map { [] })
                    }
                }
            })
        calls.register(
            "etcdserverpb.Maintenance/Snapshot", Callers.administrators, also: [.backup],
            pages: ["maintenance/snapshot"], nothing,
            MessageShape(etcd__snapshot_response__init), .stream { [backend] in BackupStream($0, backend) })
        calls.register(
            "etcdserverpb.Maintenance/Downgrade", Callers.administrators, pages: ["maintenance/downgrade"], nothing,
            nothing,
            .unary { call in
                call.fail(
                    RPCStatus(
                        .unimplemented, "there is no downgrade of a cluster; replace the program of one node at a time"
                    ))
            })
    }
}
