extension CallMonitor {
    /// Counts a failure that no replica has counted. Otherwise a held call or a group without a leader would show no errors.
    func count(_ failure: HTTPFailure, of request: JSONRequest) {
        guard !failure.isFromReplica, !request.isStream, let labels = request.call.labels else { return }
        count(failure.reason.code, of: labels)
    }
}
