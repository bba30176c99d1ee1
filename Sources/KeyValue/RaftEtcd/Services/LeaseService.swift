internal import CEtcdProtos
internal import DequeModule
internal import Raft
internal import RaftTransport

/// `etcdserverpb.Lease`: leases, which remove their keys when nobody keeps them alive.
struct LeaseService {
    let backend: any EtcdBackend

    func offer(_ calls: inout CallTable) {
        calls.register(
            "etcdserverpb.Lease/LeaseGrant", Callers.writers, pages: ["lease/grant"],
            MessageShape(etcd__lease_grant_request__init), MessageShape(etcd__lease_grant_response__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    backend.grantLease(try EtcdLeaseGrant(decoding: call.request), for: call.caller) { result in
                        call.answer(
                            result.map { lease in
                                backend.header.response {
                                    $0.put(2, lease.id)
                                    $0.put(3, lease.seconds)
                                }
                            })
                    }
                }
            })
        calls.register(
            "etcdserverpb.Lease/LeaseRevoke", Callers.writers, pages: ["lease/revoke", "kv/lease/revoke"],
            MessageShape(etcd__lease_request__init), MessageShape(etcd__done__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    backend.revokeLease(try LeaseID.decode(call.request), for: call.caller) { result in
                        call.answer(result.map { backend.header.at($0).response() })
                    }
                }
            })
        calls.register(
            "etcdserverpb.Lease/LeaseKeepAlive", Callers.writers, pages: ["lease/keepalive"],
            MessageShape(etcd__lease_request__init), MessageShape(etcd__lease_keep_alive_response__init),
            .stream { [backend] in KeepAliveSession($0, backend) })
        calls.register(
            "etcdserverpb.Lease/LeaseTimeToLive", Callers.readers,
            pages: ["lease/timetolive", "kv/lease/timetolive"],
            MessageShape(etcd__lease_time_to_live_request__init),
            MessageShape(etcd__lease_time_to_live_response__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    let request = try TimeToLiveRequest(decoding: call.request)
                    backend.leaseTimeToLive(request.id, withKeys: request.wantsKeys, for: call.caller) { result in
                        call.answer(
                            result.map { times in
                                backend.header.response {
                                    $0.put(2, request.id)
                                    $0.put(3, times?.remainingSeconds ?? -1)
                                    $0.put(4, times?.grantedSeconds ?? 0)
                                    for key in times?.keys ?? [] { $0.put(element: 5, key) }
                                }
                            })
                    }
                }
            })
        calls.register(
            "etcdserverpb.Lease/LeaseLeases", Callers.readers, pages: ["lease/leases", "kv/lease/leases"],
            MessageShape(etcd__nothing__init), MessageShape(etcd__lease_leases_response__init),
            .unary { [backend] call in
                backend.leases(for: call.caller) { result in
                    call.answer(
                        result.map { leases in
                            backend.header.response { writer in
                                for lease in leases { writer.put(message: 2) { $0.put(1, lease) } }
                            }
                        })
                }
            })
    }
}

/// Keeps leases alive for one client, which names them on a stream.
///
/// A client may name thousands of leases at once. A limited number of them is in progress, and the others wait as
/// numbers.
final class KeepAliveSession: MessageStreamHandler {
    static let maximumConcurrentCount = 256
    static let maximumWaitingCount = 65_536

    private struct State {
        var concurrentCount = 0
        var waiting = Deque<Int64>()
        var hasReceivedAll = false
        var hasEnded = false
    }
    private let state = Locked(State())
    private let stream: MessageStream
    private let backend: any EtcdBackend

    init(_ stream: MessageStream, _ backend: any EtcdBackend) {
        self.stream = stream
        self.backend = backend
    }

    func received(_ message: [UInt8]) {
        do throws(RPCStatus) {
            let id = try LeaseID.decode(message)
            let hasRoom = state.withLock { state in
                guard state.waiting.count < Self.maximumWaitingCount else { return false }
                state.waiting.append(id)
                return true
            }
            if hasRoom { startNext() } else { stream.end(EtcdError.tooManyRequests) }
        } catch {
            stream.end(error)
        }
    }

    private func startNext() {
        // After an error the rest is not tried.
        guard !stream.isEnded else { return }
        let next = state.withLock { state -> Int64? in
            guard !state.hasEnded, state.concurrentCount < Self.maximumConcurrentCount,
                let id = state.waiting.popFirst()
            else { return nil }
            state.concurrentCount += 1
            return id
        }
        guard let next else { return }
        // The revision is that before the call. With a later one, a client could take a lease for alive at a revision
        // at which it had already ended.
        let header = backend.header
        backend.keepLeaseAlive(next, for: stream.caller) { [self] result in
            switch result {
            case .failure(let error): stream.end(error)
            case .success(let seconds):
                stream.send(
                    header.response {
                        $0.put(2, next)
                        $0.put(3, seconds ?? 0)
                    })
            }
            let isDone = state.withLock { state in
                state.concurrentCount -= 1
                return state.hasReceivedAll && state.concurrentCount == 0 && state.waiting.isEmpty
            }
            if isDone { stream.end() } else { startNext() }
        }
    }

    func receivedAll() {
        let isDone = state.withLock { state in
            state.hasReceivedAll = true
            return state.concurrentCount == 0 && state.waiting.isEmpty
        }
        if isDone { stream.end() }
    }

    func messageLeft() {}

    func ended() { state.withLock { $0 = State(hasEnded: true) } }
}
