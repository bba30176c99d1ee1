extension CallMonitor {
    /// Counts a failure that no replica has counted. Otherwise a held call or a group without a leader would show no errors.
    func count(_ failure: HTTPFailure, of request: ActorRequest) {
        guard !failure.isFromReplica, !request.isStream else { return }
        let call = request.call
        count(failure.reason.code, of: CallName(kind: call.kind, name: call.name, isQuery: call.isQuery))
    }
}
