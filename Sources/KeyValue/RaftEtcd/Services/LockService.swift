internal import CEtcdProtos
internal import Raft
internal import RaftTransport

/// `v3lockpb.Lock`: locks, which are held until they are released or their lease ends.
struct LockService {
    let backend: any EtcdBackend

    func offer(_ calls: inout CallTable) {
        calls.register(
            "v3lockpb.Lock/Lock", Callers.writers, pages: ["lock/lock"],
            MessageShape(etcd__lock_request__init), MessageShape(etcd__lock_response__init),
            .waiting { [backend] stream in
                QueuedCall(stream, backend, QueueRequest.decodeLock) { place, header in
                    header.response { $0.put(2, place.key) }
                }
            })
        calls.register(
            "v3lockpb.Lock/Unlock", Callers.writers, pages: ["lock/unlock"],
            MessageShape(etcd__unlock_request__init), MessageShape(etcd__done__init),
            .unary { [backend] call in
                call.answeringQueued { () throws(RPCStatus) in
                    let key = try UnlockRequest.decode(call.request)
                    backend.deleteRange(EtcdDeleteRequest(.single(key)), for: call.caller) { result in
                        call.answerQueued(result.map { backend.header.at($0.revision).response() })
                    }
                }
            })
    }
}

extension UnaryCall {
    /// Answers a call for a lock or an election. See ``RPCStatus/withoutCode``.
    func answerQueued(_ result: Result<[UInt8], RPCStatus>) { answer(result.mapError(\.withoutCode)) }

    /// Runs `body`, and answers the call with the error if it throws one.
    func answeringQueued(_ body: () throws(RPCStatus) -> Void) {
        do throws(RPCStatus) { try body() } catch { answerQueued(.failure(error)) }
    }
}
