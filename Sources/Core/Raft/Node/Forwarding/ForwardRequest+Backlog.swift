extension ForwardRequest {
    /// The replies with which a transport refuses the request while a backlog of earlier replies waits for its sender.
    ///
    /// They must be sent behind that backlog. A sender that repeats its writes is then slowed to the speed of the network,
    /// and finds room when it tries again.
    package var backlogRefusals: some Sequence<ForwardReply> {
        let error = RaftError(
            .overloaded, "the leader is still sending earlier outputs to node \(sender); try again soon")
        return (0..<commandCount).lazy.map { [id] in ForwardReply(id: id &+ UInt64($0), result: .failure(error)) }
    }
}
