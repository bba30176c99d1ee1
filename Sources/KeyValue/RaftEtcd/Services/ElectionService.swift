internal import CEtcdProtos
internal import Raft
internal import RaftTransport

/// `v3electionpb.Election`: elections, whose leaders proclaim a value.
///
/// A campaign whose lease ends while it waits fails with `election: not leader`, whereas etcd reports a victory without
/// a key.
struct ElectionService {
    let backend: any EtcdBackend

    func offer(_ calls: inout CallTable) {
        calls.register(
            "v3electionpb.Election/Campaign", Callers.writers, pages: ["election/campaign"],
            MessageShape(etcd__campaign_request__init), MessageShape(etcd__campaign_response__init),
            .waiting { [backend] stream in
                QueuedCall(stream, backend, QueueRequest.decodeCampaign) { place, header in
                    header.response { $0.put(message: 2, place.encode) }
                }
            })
        calls.register(
            "v3electionpb.Election/Proclaim", Callers.writers, pages: ["election/proclaim"],
            MessageShape(etcd__proclaim_request__init), MessageShape(etcd__done__init),
            .unary { [backend] call in
                call.answeringQueued { () throws(RPCStatus) in
                    let request = try ProclaimRequest(decoding: call.request)
                    backend.session(request.leader.lease, for: call.caller) { result in
                        switch result {
                        case .success(let lease):
                            var leader = request.leader
                            leader.lease = lease
                            backend.proclaim(request.value, by: leader, for: call.caller) { result in
                                call.answerQueued(result.map { backend.header.at($0).response() })
                            }
                        case .failure(let error): call.answerQueued(.failure(error))
                        }
                    }
                }
            })
        calls.register(
            "v3electionpb.Election/Leader", Callers.readers, pages: ["election/leader"],
            MessageShape(etcd__leader_request__init), MessageShape(etcd__leader_response__init),
            .unary { [backend] call in
                call.answeringQueued { () throws(RPCStatus) in
                    backend.leader(of: try LeaderRequest.decode(call.request), for: call.caller) { result in
                        call.answerQueued(
                            result.flatMap { found in
                                guard let leader = found.leader else { return .failure(EtcdError.nobodyLeads) }
                                return .success(backend.header.at(found.revision).response { $0.put(2, leader) })
                            })
                    }
                }
            })
        calls.register(
            "v3electionpb.Election/Observe", Callers.readers, pages: ["election/observe"],
            MessageShape(etcd__leader_request__init), MessageShape(etcd__leader_response__init),
            .stream { [backend] in LeaderObservation($0, backend) })
        calls.register(
            "v3electionpb.Election/Resign", Callers.writers, pages: ["election/resign"],
            MessageShape(etcd__resign_request__init), MessageShape(etcd__done__init),
            .unary { [backend] call in
                call.answeringQueued { () throws(RPCStatus) in
                    backend.remove(try ResignRequest.decode(call.request), for: call.caller) { result in
                        call.answerQueued(result.map { backend.header.at($0).response() })
                    }
                }
            })
    }
}
