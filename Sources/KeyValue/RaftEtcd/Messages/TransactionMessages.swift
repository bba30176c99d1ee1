internal import CEtcdProtos
internal import CProtobufC
internal import Raft
internal import RaftTransport

// Transactions in Protos/etcd.proto.

extension EtcdTransaction {
    /// The deepest nesting of transactions. protobuf-c unpacks nested messages by recursion, which must not exhaust the
    /// stack.
    static let maximumDepth = 16

    /// - Parameter maximumCount: the maximum number of comparisons, and of operations in each list. The levels of
    ///   nested transactions share it.
    init(decoding bytes: [UInt8], maximumCount: Int) throws(RPCStatus) {
        guard Self.isShallow(bytes[...], levels: Self.maximumDepth) else {
            throw RPCStatus(
                .invalidArgument, "the transaction is nested more than \(Self.maximumDepth) times; split it")
        }
        self = try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__txn_request__unpack) {
            message throws(RPCStatus) in try EtcdTransaction(message.pointee, maximumCount: maximumCount)
        }
    }

    /// Whether the transactions in a TxnRequest are nested at most `levels` times.
    private static func isShallow(_ bytes: ArraySlice<UInt8>, levels: Int) -> Bool {
        guard levels > 0 else { return false }
        var transaction = WireReader(bytes)
        while let field = transaction.next() {
            // Its lists have the numbers 2 and 3, and a nested transaction has the number 4 in their elements.
            guard case .bytes(let element) = field.value, field.number == 2 || field.number == 3 else { continue }
            var operation = WireReader(element)
            while let member = operation.next() {
                if case .bytes(let inner) = member.value, member.number == 4, !isShallow(inner, levels: levels - 1) {
                    return false
                }
            }
        }
        return true
    }

    private init(_ message: Etcd__TxnRequest, maximumCount: Int) throws(RPCStatus) {
        self.init()
        let count = max(message.n_compare, message.n_success, message.n_failure)
        guard count <= maximumCount else { throw EtcdError.tooManyOperations }
        for position in 0..<message.n_compare {
            guard let comparison = message.compare[position] else { continue }
            comparisons.append(try EtcdComparison(comparison.pointee))
        }
        success = try Self.operations(message.success, message.n_success, maximumCount: maximumCount - count)
        failure = try Self.operations(message.failure, message.n_failure, maximumCount: maximumCount - count)
    }

    private static func operations(
        _ messages: UnsafeMutablePointer<UnsafeMutablePointer<Etcd__RequestOp>?>?, _ count: Int, maximumCount: Int
    ) throws(RPCStatus) -> [EtcdOperation] {
        var operations: [EtcdOperation] = []
        for position in 0..<count {
            guard let message = messages?[position]?.pointee else { continue }
            switch message.request_case {
            case ETCD__REQUEST_OP__REQUEST_REQUEST_RANGE:
                operations.append(.range(try EtcdRangeRequest(message.request_range.pointee)))
            case ETCD__REQUEST_OP__REQUEST_REQUEST_PUT:
                operations.append(.put(try EtcdPutRequest(message.request_put.pointee)))
            case ETCD__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
                operations.append(.delete(try EtcdDeleteRequest(message.request_delete_range.pointee)))
            case ETCD__REQUEST_OP__REQUEST_REQUEST_TXN:
                let inner = try EtcdTransaction(message.request_txn.pointee, maximumCount: maximumCount)
                operations.append(.transaction(inner))
            // An operation that is none: etcd reports it this way.
            default: throw EtcdError.keyNotFound
            }
        }
        return operations
    }
}

extension EtcdComparison {
    fileprivate init(_ message: Etcd__Compare) throws(RPCStatus) {
        let given = message.target_union_case
        func number(_ wanted: Etcd__Compare__TargetUnionCase, _ value: Int64) -> Int64 { given == wanted ? value : 0 }
        let property: Property
        switch message.target {
        case ETCD__COMPARE__COMPARE_TARGET__VERSION:
            property = .version(number(ETCD__COMPARE__TARGET_UNION_VERSION, message.version))
        case ETCD__COMPARE__COMPARE_TARGET__CREATE:
            property = .createRevision(number(ETCD__COMPARE__TARGET_UNION_CREATE_REVISION, message.create_revision))
        case ETCD__COMPARE__COMPARE_TARGET__MOD:
            property = .modRevision(number(ETCD__COMPARE__TARGET_UNION_MOD_REVISION, message.mod_revision))
        case ETCD__COMPARE__COMPARE_TARGET__VALUE:
            property = .value(given == ETCD__COMPARE__TARGET_UNION_VALUE ? ProtobufCodec.bytes(message.value) : [])
        case ETCD__COMPARE__COMPARE_TARGET__LEASE:
            property = .lease(number(ETCD__COMPARE__TARGET_UNION_LEASE, message.lease))
        default:
            throw RPCStatus(.invalidArgument, "a comparison has the unknown target \(message.target.rawValue)")
        }
        let relation: Relation
        switch message.result {
        case ETCD__COMPARE__COMPARE_RESULT__EQUAL: relation = .equal
        case ETCD__COMPARE__COMPARE_RESULT__GREATER: relation = .greater
        case ETCD__COMPARE__COMPARE_RESULT__LESS: relation = .less
        case ETCD__COMPARE__COMPARE_RESULT__NOT_EQUAL: relation = .notEqual
        default:
            throw RPCStatus(.invalidArgument, "a comparison has the unknown result \(message.result.rawValue)")
        }
        self.init(EtcdKeys(message.key, message.range_end), property, relation)
        guard !keys.first.isEmpty else { throw EtcdError.emptyKey }
    }
}
