internal import CEtcdProtos
internal import Raft
internal import RaftTransport

/// `etcdserverpb.Cluster`: the members.
struct ClusterService {
    let backend: any EtcdBackend

    func offer(_ calls: inout CallTable) {
        calls.register(
            "etcdserverpb.Cluster/MemberList", Callers.all, also: Callers.monitors, pages: ["cluster/member/list"],
            MessageShape(etcd__member_list_request__init), MessageShape(etcd__members_response__init),
            .unary { [backend] call in
                let list: @Sendable () -> [UInt8] = {
                    backend.header.at(0).response { writer in
                        for member in backend.members { writer.put(2, member) }
                    }
                }
                call.answering { () throws(RPCStatus) in
                    guard try MemberListRequest(decoding: call.request).isLinearizable else {
                        return call.respond(list())
                    }
                    backend.probe(isSerializable: false, for: call.caller) { result in call.answer(result.map(list)) }
                }
            })
        calls.register(
            "etcdserverpb.Cluster/MemberAdd", Callers.administrators, pages: ["cluster/member/add"],
            MessageShape(etcd__member_add_request__init), MessageShape(etcd__member_add_response__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    let change = try EtcdMemberChange.decodeAddition(call.request)
                    backend.changeMembers(change, for: call.caller) { result in
                        call.answer(
                            result.map { response in
                                backend.header.at(0).response { writer in
                                    if let added = response.added { writer.put(2, added) }
                                    for member in response.members { writer.put(3, member) }
                                }
                            })
                    }
                }
            })
        offerChange("Remove", "remove", MessageShape(etcd__member_request__init), &calls) { request throws(RPCStatus) in
            .remove(try EtcdMemberChange.decodeID(request))
        }
        offerChange("Promote", "promote", MessageShape(etcd__member_request__init), &calls) {
            request throws(RPCStatus) in .promote(try EtcdMemberChange.decodeID(request))
        }
        offerChange("Update", "update", MessageShape(etcd__member_update_request__init), &calls) {
            request throws(RPCStatus) in try EtcdMemberChange.decodeUpdate(request)
        }
    }

    private func offerChange(
        _ name: String, _ page: String, _ request: MessageShape, _ calls: inout CallTable,
        _ decode: @escaping @Sendable ([UInt8]) throws(RPCStatus) -> EtcdMemberChange
    ) {
        calls.register(
            "etcdserverpb.Cluster/Member\(name)", Callers.administrators, pages: ["cluster/member/\(page)"],
            request, MessageShape(etcd__members_response__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    backend.changeMembers(try decode(call.request), for: call.caller) { result in
                        call.answer(
                            result.map { response in
                                backend.header.at(0).response { writer in
                                    for member in response.members { writer.put(2, member) }
                                }
                            })
                    }
                }
            })
    }
}
