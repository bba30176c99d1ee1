internal import Raft

/// What the nodes have told a client about the members. Pure.
struct LearnedMembers: Hashable, Sendable {
    /// Where the members with data are, in ascending order.
    private(set) var addresses: [String] = []
    /// The client's own endpoints that answer, but are closed, witnesses or no members.
    private(set) var outsiders: Set<String> = []
    private let endpoints: Set<String>
    private var index = LogIndex.zero
    private var confirmedAt = Duration.zero

    /// How often each connected node is asked.
    static let interval = Duration.seconds(5)
    /// A list that no node has confirmed for this long gives way to an older one, because a restore turns indexes back.
    private static let lifetime = interval * 3

    init(endpoints: [String]) { self.endpoints = Set(endpoints) }

    mutating func note(_ answer: ListMembersResponse, from endpoint: String, now: Duration) {
        if answer.serves {
            outsiders.remove(endpoint)
        } else if endpoints.contains(endpoint) {
            outsiders.insert(endpoint)
        }
        let others = answer.others.prefix(ListMembersResponse.maximumCount).filter {
            MemberText.fault(ofAddress: $0) == nil
        }
        // A member that lags, or was removed, must not take back what the others have said.
        guard answer.serves || !others.isEmpty, answer.index >= index || now - confirmedAt > Self.lifetime else {
            return
        }
        addresses = Set(others + (answer.serves ? [endpoint] : [])).sorted()
        index = answer.index
        confirmedAt = now
    }
}
