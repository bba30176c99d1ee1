package import RaftTransport

/// The errors that clients of etcd know. Client libraries compare their texts, so no text here may be improved.
package enum EtcdError {
    // MARK: Requests that are wrong in themselves
    package static let emptyKey = RPCStatus(.invalidArgument, "etcdserver: key is not provided")
    package static let keyNotFound = RPCStatus(.invalidArgument, "etcdserver: key not found")
    package static let valueProvided = RPCStatus(.invalidArgument, "etcdserver: value is provided")
    package static let leaseProvided = RPCStatus(.invalidArgument, "etcdserver: lease is provided")
    package static let tooManyOperations = RPCStatus(
        .invalidArgument, "etcdserver: too many operations in txn request")
    package static let duplicateKey = RPCStatus(.invalidArgument, "etcdserver: duplicate key given in txn request")
    package static let invalidSortOption = RPCStatus(.invalidArgument, "etcdserver: invalid sort option")
    package static let requestTooLarge = RPCStatus(.invalidArgument, "etcdserver: request is too large")

    // MARK: Revisions
    package static let compacted = RPCStatus(
        .outOfRange, "etcdserver: mvcc: required revision has been compacted")
    package static let futureRevision = RPCStatus(
        .outOfRange, "etcdserver: mvcc: required revision is a future revision")

    // MARK: Leases
    package static let leaseNotFound = RPCStatus(.notFound, "etcdserver: requested lease not found")
    package static let leaseExists = RPCStatus(.failedPrecondition, "etcdserver: lease already exists")
    package static let leaseTooLong = RPCStatus(.outOfRange, "etcdserver: too large lease TTL")

    // MARK: The cluster
    package static let noLeader = RPCStatus(.unavailable, "etcdserver: no leader")
    package static let notLeader = RPCStatus(.failedPrecondition, "etcdserver: not leader")
    package static let leaderChanged = RPCStatus(.unavailable, "etcdserver: leader changed")
    package static let stopped = RPCStatus(.unavailable, "etcdserver: server stopped")
    package static let timedOut = RPCStatus(.unavailable, "etcdserver: request timed out")
    package static let timedOutByLostConnection = RPCStatus(
        .unavailable, "etcdserver: request timed out, possibly due to connection lost")
    package static let noSpace = RPCStatus(.resourceExhausted, "etcdserver: mvcc: database space exceeded")
    package static let tooManyRequests = RPCStatus(.resourceExhausted, "etcdserver: too many requests")
    package static let corrupt = RPCStatus(.dataLoss, "etcdserver: corrupt cluster")
    package static let memberNotFound = RPCStatus(.notFound, "etcdserver: member not found")
    package static let memberNotLearner = RPCStatus(
        .failedPrecondition, "etcdserver: can only promote a learner member")
    package static let learnerNotReady = RPCStatus(
        .failedPrecondition, "etcdserver: can only promote a learner member which is in sync with leader")
    package static let memberNotEnoughStarted = RPCStatus(
        .failedPrecondition, "etcdserver: re-configuration failed due to not enough started members")
    package static let memberBadURLs = RPCStatus(.invalidArgument, "etcdserver: given member URLs are invalid")
    package static let badTransferee = RPCStatus(.failedPrecondition, "etcdserver: bad leader transferee")

    // MARK: Callers
    package static let permissionDenied = RPCStatus(.permissionDenied, "etcdserver: permission denied")
    package static let authenticationOff = RPCStatus(
        .failedPrecondition, "etcdserver: authentication is not enabled")

    package static let userExists = RPCStatus(.failedPrecondition, "etcdserver: user name already exists")
    package static let userNotFound = RPCStatus(.failedPrecondition, "etcdserver: user name not found")
    package static let roleExists = RPCStatus(.failedPrecondition, "etcdserver: role name already exists")
    package static let roleNotFound = RPCStatus(.failedPrecondition, "etcdserver: role name not found")
    package static let roleNotGranted = RPCStatus(.failedPrecondition, "etcdserver: role is not granted to the user")
    package static let permissionNotGranted = RPCStatus(
        .failedPrecondition, "etcdserver: permission is not granted to the role")
    static let permissionNotGiven = RPCStatus(.invalidArgument, "etcdserver: permission not given")

    // MARK: Locks and elections
    static let sessionExpired = RPCStatus(.unknown, "mutex: session is expired")
    static let notElected = RPCStatus(.unknown, "election: not leader")
    static let nobodyLeads = RPCStatus(.unknown, "election: no leader")
    static let missingLeader = RPCStatus(.unknown, "\"leader\" field must be provided")

    // MARK: Calls
    static let deadlineExceeded = RPCStatus(.deadlineExceeded, "context deadline exceeded")
    static let unexpectedAnswer = RPCStatus(.internal, "the store gave an answer to another request")

    // MARK: Watches, whose errors are texts in a response
    static let emptyWatchRange = "mvcc: watcher range is empty"
    static let duplicateWatch = "mvcc: duplicate watch ID provided on the WatchStream"
}

extension RPCStatus {
    /// The same error for a client of locks and elections. Etcd serves them as a client of itself, and there the codes of
    /// its errors get lost.
    var withoutCode: RPCStatus { RPCStatus(.unknown, message) }
}
