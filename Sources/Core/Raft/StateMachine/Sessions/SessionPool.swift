/// The sessions of one sender, which is a client or a node. Usually there is one; the sender registers another when all
/// are full. Pure.
package struct SessionPool: Sendable {
    package private(set) var sessions: [ClientSession] = []
    /// The most open commands in one session, well below the number of replies that a cluster keeps.
    private let maximumOpen: Int

    /// - Parameter maximumOpen: at most ``ClientSession/capacity``.
    package init(maximumOpen: Int) { self.maximumOpen = maximumOpen }

    /// - Parameter random: in `0..<1`.
    package mutating func add(_ id: SessionID, random: Double) {
        // A cluster that has begun again can repeat an id.
        forget(id)
        sessions.append(ClientSession(id, random: random))
    }

    /// Returns the request for a new command; nil if no session has room.
    package mutating func next() -> SessionRequest? {
        sessions.firstIndex { $0.hasRoom(maximumOpen: maximumOpen) }.map { sessions[$0].next() }
    }

    /// Marks a request as finished: its reply has arrived, or it will not be repeated.
    package mutating func answered(_ request: SessionRequest) {
        guard let at = sessions.firstIndex(where: { $0.id == request.session }) else { return }
        sessions[at].answered(request.sequence)
    }

    /// Removes a session that no longer exists in the cluster, or that another sender may hold too.
    package mutating func forget(_ session: SessionID) { sessions.removeAll { $0.id == session } }
}
