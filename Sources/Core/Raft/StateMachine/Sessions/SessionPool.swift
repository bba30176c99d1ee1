/// The sessions of one sender, which is a client or a node. Usually there is one; the sender registers another when all
/// are full. Pure.
package struct SessionPool: Sendable {
    package private(set) var sessions: [ClientSession] = []
    /// The most open commands in one session, well below the number of replies that a cluster keeps.
    private let maximumOpen: Int
    /// The position of the session that was looked up last. The commands of a batch share their session.
    private var lastFound = 0
    /// No session before this position has room.
    private var firstWithRoom = 0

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
        while firstWithRoom < sessions.count {
            if sessions[firstWithRoom].hasRoom(maximumOpen: maximumOpen) { return sessions[firstWithRoom].next() }
            firstWithRoom += 1
        }
        return nil
    }

    mutating func position(of session: SessionID) -> Int? {
        if lastFound < sessions.count, sessions[lastFound].id == session { return lastFound }
        guard let at = sessions.firstIndex(where: { $0.id == session }) else { return nil }
        lastFound = at
        return at
    }

    /// Marks a request as finished: its reply has arrived, or it will not be repeated.
    package mutating func answered(_ request: SessionRequest) {
        guard let at = position(of: request.session) else { return }
        sessions[at].answered(request.sequence)
        firstWithRoom = min(firstWithRoom, at)
    }

    /// Removes a session that no longer exists in the cluster, or that another sender may hold too.
    package mutating func forget(_ session: SessionID) {
        sessions.removeAll { $0.id == session }
        firstWithRoom = 0
    }
}
