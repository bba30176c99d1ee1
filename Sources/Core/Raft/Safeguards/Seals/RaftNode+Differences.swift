// What operators and applications do about seals and differences.

extension RaftNode {
    /// Ends a stop of writes. Call it on the leader. It also succeeds if there is no stop.
    package func resumeWrites(within timeout: Duration, _ done: @escaping @Sendable (Result<Void, RaftError>) -> Void) {
        let call = PendingCompletion(done)
        offer(.admin(.resumeWrites(call)), call)
        deadlines.add(call, within: timeout, "the end of the stop was not committed", outcome: .unknown)
    }

    /// Makes the state of this closed voter the one of its group, although that contradicts answers. It takes the lead for that.
    ///
    /// It fails with ``RaftError/Code/invalidConfiguration`` if this node is not closed, or has got a matching state meanwhile.
    package func acceptState(within timeout: Duration, _ done: @escaping @Sendable (Result<Void, RaftError>) -> Void) {
        let call = PendingCompletion(done)
        offer(.admin(.acceptState(call)), call)
        deadlines.add(
            call, within: timeout, "the state was not accepted; that needs a quorum in which no voter matches",
            outcome: .unknown)
    }

    /// Seals all that is applied, so that the seal precedes the next proposal. Call it on the state machine's thread.
    package func sealBeforeRecord(in term: Term) { applier.sealNow(in: term) }
}
