internal import Raft
internal import RaftTransport

/// What one client and the routers of its groups know about the generations behind its endpoints.
package final class ClientGenerations: Sendable {
    let endpoints: [String]
    private let clients: GenerationWatch
    let administrators: GenerationWatch
    private let timeout: Duration
    /// For each purpose in use, ends once calls may be sent.
    private let firstContacts = Locked<[Purpose: SharedAttempt<Bool>]>([:])
    /// Endpoints whose statuses have shown one generation. Hosts that were never restored each announce another id.
    let confirmed = Locked<Set<String>>([])

    /// - Parameter timeout: that of the client's calls, of which the wait takes at most a quarter.
    init(endpoints: [String], timeout: Duration) {
        self.endpoints = endpoints
        clients = GenerationWatch(endpoints: endpoints)
        administrators = GenerationWatch(endpoints: endpoints, isAdministrator: true)
        self.timeout = timeout
    }

    func watch(for purpose: Purpose) -> GenerationWatch { purpose == .client ? clients : administrators }

    /// Returns whether the caller must dial all endpoints, because this is the client's first connection for the purpose.
    func beginFirstContact(for purpose: Purpose) -> Bool {
        guard endpoints.count > 1 else { return false }
        let contact = SharedAttempt<Bool>()
        let isFirst = firstContacts.withLock { contacts in
            guard contacts[purpose] == nil else { return false }
            contacts[purpose] = contact
            return true
        }
        if isFirst { watch(for: purpose).whenAllAreTried { contact.end(true) } }
        return isFirst
    }

    /// Waits until every endpoint has told its generation or has failed. Once one caller has given up, nobody waits again.
    func awaitFirstContact(for purpose: Purpose, on clock: any ClientClock) async {
        guard let contact = firstContacts.withLock({ $0[purpose] }), contact.result == nil else { return }
        // A node tells its generation after three round trips. So a client reaches those that are up to 80 ms farther away, and
        // an administrator, whose few calls matter more than their latency, those on any continent.
        let wait = min(Duration.milliseconds(purpose == .admin ? 900 : 250), timeout / 4)
        _ = await contact.value(within: wait, on: clock)
        contact.end(true)
    }
}
