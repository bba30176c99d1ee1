extension CallMonitor {
    /// Counts a failure that no replica has counted. Otherwise a held call or a group without a leader would show no errors.
    func count(_ failure: HTTPFailure, of request: ActorRequest) {
        guard !metrics.isEmpty, !failure.isFromReplica, !request.isStream else { return }
        let call = request.call
        let position = list?.calls.firstIndex {
            $0.kind == call.kind && $0.name == call.name && $0.isQuery == call.isQuery
        }
        if let position { metrics[position].count(failure.reason.code) }
    }
}
