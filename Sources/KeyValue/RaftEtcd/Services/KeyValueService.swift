internal import CEtcdProtos
internal import RaftTransport

/// `etcdserverpb.KV`: reads and writes keys.
struct KeyValueService {
    let backend: any EtcdBackend
    let maximumTransactionCount: Int
    let largeWork: LargeWork

    func offer(_ calls: inout CallTable) {
        calls.register(
            "etcdserverpb.KV/Range", Callers.readers, pages: ["kv/range"],
            MessageShape(etcd__range_request__init), MessageShape(etcd__range_response__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    backend.encodedRange(try EtcdRangeRequest(decoding: call.request), for: call.caller) {
                        call.answer($0)
                    }
                }
            })
        // As in etcd, the JSON gateway lacks it. So nothing needs the shape of its responses.
        calls.register(
            "etcdserverpb.KV/RangeStream", Callers.readers, pages: [], MessageShape(etcd__range_request__init),
            MessageShape(etcd__nothing__init), .stream { [backend] in RangeStream($0, backend) })
        calls.register(
            "etcdserverpb.KV/Put", Callers.writers, pages: ["kv/put"],
            MessageShape(etcd__put_request__init), MessageShape(etcd__put_response__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    backend.put(try EtcdPutRequest(decoding: call.request), for: call.caller) { result in
                        call.answer(result.map { backend.header.response($0) })
                    }
                }
            })
        calls.register(
            "etcdserverpb.KV/DeleteRange", Callers.writers, pages: ["kv/deleterange"],
            MessageShape(etcd__delete_range_request__init), MessageShape(etcd__delete_range_response__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    backend.deleteRange(try EtcdDeleteRequest(decoding: call.request), for: call.caller) { result in
                        call.answer(result.map { backend.header.response($0) })
                    }
                }
            })
        calls.register(
            "etcdserverpb.KV/Txn", Callers.readers, pages: ["kv/txn"],
            MessageShape(etcd__txn_request__init), MessageShape(etcd__txn_response__init),
            .unary { call in
                if largeWork.isLarge(call.request.count) { largeWork.run { transact(call) } } else { transact(call) }
            })
        calls.register(
            "etcdserverpb.KV/Compact", Callers.writers, pages: ["kv/compaction"],
            MessageShape(etcd__compaction_request__init), MessageShape(etcd__done__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    backend.compact(try EtcdCompaction(decoding: call.request), for: call.caller) { result in
                        call.answer(result.map { backend.header.at($0).response() })
                    }
                }
            })
    }

    private func transact(_ call: UnaryCall) {
        call.answering { () throws(RPCStatus) in
            let transaction = try EtcdTransaction(decoding: call.request, maximumCount: maximumTransactionCount)
            guard transaction.isReadOnly || Callers.writers.contains(call.caller.principal.role) else {
                throw backend.refusal(of: call.caller.principal, "a transaction that writes")
            }
            backend.transact(transaction, for: call.caller) { result in
                call.answer(result.map { backend.header.response($0) })
            }
        }
    }
}
