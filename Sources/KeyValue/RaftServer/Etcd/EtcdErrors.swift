internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension RPCStatus {
    /// For an output that a command cannot have.
    static let unexpected = RPCStatus(.internal, "the key-value state gave an answer to another command")

    /// The errors that clients of etcd know for those of a node.
    private static let known: [RaftError.Code: RPCStatus] = [
        .notLeader: EtcdError.noLeader, .tooStale: EtcdError.noLeader, .leaderChanged: EtcdError.leaderChanged,
        .overloaded: EtcdError.tooManyRequests, .outOfSpace: EtcdError.noSpace, .deadlineExceeded: EtcdError.timedOut,
        .outcomeUnknown: EtcdError.timedOutByLostConnection, .stopped: EtcdError.stopped,
        .tooLarge: EtcdError.requestTooLarge, .notAuthorized: EtcdError.permissionDenied, .corrupt: EtcdError.corrupt,
        .unknownNode: EtcdError.memberNotFound, .notALearner: EtcdError.memberNotLearner,
        .learnerLags: EtcdError.learnerNotReady, .quorumAtRisk: EtcdError.memberNotEnoughStarted,
    ]
    private static let knownByName = Dictionary(uniqueKeysWithValues: known.map { ($0.key.description, $0.value) })

    init(etcd error: RaftError) {
        // Clients repeat a request that the members cannot apply yet: a new cluster knows all commands after a few seconds.
        let code: Code = error.code == .unsupportedByMembers || error.code == .unavailable ? .unavailable : .unknown
        self = Self.known[error.code] ?? RPCStatus(code, error.message)
    }

    /// The same for the error of a call of our own clients' methods.
    init(etcd status: RPCStatus) {
        guard let detail = status.detail else {
            self = status
            return
        }
        self = Self.knownByName[detail.code] ?? RPCStatus(status.code, status.message)
    }

    /// The error for a request that the state has refused, with this reason.
    init(etcd reason: RefusalReason) {
        self =
            switch reason {
            case .noLease: EtcdError.leaseNotFound
            case .leaseExists: EtcdError.leaseExists
            case .keyAbsent: EtcdError.keyNotFound
            case .duplicateKey: EtcdError.duplicateKey
            case .noSpace: EtcdError.noSpace
            case .userBytes, .userLeases: RPCStatus(.resourceExhausted, reason.encoded)
            case .noCaller: RPCStatus(.unavailable, reason.encoded)
            case .denied: EtcdError.permissionDenied
            case .accessChange(.userExists): EtcdError.userExists
            case .accessChange(.noUser): EtcdError.userNotFound
            case .accessChange(.roleExists): EtcdError.roleExists
            case .accessChange(.noRole): EtcdError.roleNotFound
            case .accessChange(.roleNotGranted): EtcdError.roleNotGranted
            case .accessChange(.noPermission): EtcdError.permissionNotGranted
            case .accessChange, .other: RPCStatus(.invalidArgument, reason.encoded)
            }
    }

    /// The error for a failed read of the state.
    init(etcdRead error: any Error) {
        self =
            switch error {
            case let status as RPCStatus: status
            case is HistoryCompacted: EtcdError.compacted
            case is FutureRevision: EtcdError.futureRevision
            default: RPCStatus(etcd: RaftError(reading: error))
            }
    }
}
