internal import DequeModule

/// What an actor may know of the messages that wait in its group.
struct RouteBacklogs {
    private let outboxes: [Outbox]
    private let unlogged: [UnloggedMessages.Source: Int]
    private let groupCount: Int

    init(_ store: MessageStore, groupCount: Int) {
        outboxes = store.outboxes
        unlogged = store.unlogged.counts
        self.groupCount = groupCount
    }

    /// Leaves out the unlogged messages of other actors. Otherwise a faulty one would make this one's replicas differ too.
    func count(from sender: ActorAddress, to receiver: ActorAddress) -> Int {
        let route = MessageRoute(from: sender, to: receiver, groupCount: groupCount)
        let own = unlogged[UnloggedMessages.Source(sender: sender.stableHash, destination: route.destination)] ?? 0
        return own + (outboxes[route]?.messages.count ?? 0)
    }
}
