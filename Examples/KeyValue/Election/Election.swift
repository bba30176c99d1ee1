import RaftClient

/// An election for any program: among all candidates for a key, at most one holds it at a time.
///
/// A candidate puts the key with a lease, if the key is absent. The key disappears if its holder is silent for too
/// long.
///
/// An election cannot stop a holder that was paused and does not know that it has lost the key. So each holder gets a
/// *fencing token* that only grows: the revision of its put. The holder sends it with every write to other systems, and
/// they refuse tokens that are lower than one that they have seen.
struct Election: Sendable {
    let client: KeyValueClient
    let key: [UInt8]
    /// How long a holder may be silent; at least one second. After a holder's death, the next one has to wait for this
    /// long.
    let patience: Duration

    init(_ name: String, at client: KeyValueClient, patience: Duration) {
        self.client = client
        key = Array("elections/\(name)".utf8)
        self.patience = patience
    }

    /// Waits until this candidate becomes the leader.
    ///
    /// - Parameter candidate: The candidate's name, for others to see.
    /// - Throws: A `RaftClientError`. A key that was already put disappears with its lease.
    func campaign(_ candidate: String) async throws -> Leadership {
        while true {
            // Measured before the grant. If its answer was lost and the client has repeated it, the lease began earlier
            // than the last attempt.
            let since = ContinuousClock.now
            let lease = try await client.grantLease(for: patience)
            let result: TransactionResult
            do throws(RaftClientError) {
                result = try await client.txn(
                    KeyValueTransaction(
                        if: [.absent(key)], then: [.put(key: key, value: Array(candidate.utf8), lease: lease)],
                        else: [.get(key)]))
            } catch {
                // The lease may have expired before the key was put. In that case get another one. An earlier refusal
                // is about the key. The limit is half of the patience, because clocks differ.
                guard error.code == .refused, ContinuousClock.now - since > patience / 2 else { throw error }
                continue
            }
            // If this took too long, the leadership may already be over and another candidate lead. Do not start with
            // it then.
            if result.succeeded, let revision = result.revision, ContinuousClock.now < since + patience {
                return Leadership(election: self, token: revision, lease: lease, since: since)
            }
            _ = try? await client.revokeLease(lease)  // not needed while waiting; if this fails, the lease expires
            if case .range(let page)? = result.results.first, let holder = page.entries.first {
                try await untilGone(after: holder.revision)
            }
        }
    }

    /// Returns when the key was removed after a revision. Another candidate may still be faster.
    private func untilGone(after revision: UInt64) async throws {
        do throws(RaftClientError) {
            for try await case .change(let change) in client.watch(KeyRange(key: key), from: revision + 1)
            where change.entry == nil { return }
        } catch {
            guard error.code == .compacted else { throw error }  // too long ago for the history: look again
        }
    }

    /// Returns the leader's name and token, or nil if there is no leader.
    func leader() async throws -> (name: String, token: UInt64)? {
        guard let entry = try await client.get(key) else { return nil }
        return (String(decoding: entry.value, as: UTF8.self), entry.created)
    }
}

/// The leadership of one candidate.
struct Leadership: Sendable {
    let election: Election
    /// Higher than the token of every earlier leader.
    let token: UInt64
    let lease: UInt64
    /// Not later than the beginning of the lease. When the campaign ended, this was less than the patience ago.
    let since: ContinuousClock.Instant
    struct Lost: Error {}

    /// Runs `body` while keeping this leadership alive, and resigns when it returns.
    ///
    /// - Throws: ``Lost`` if the leadership is over, or may be over because the cluster cannot be reached. `body` is
    ///   then cancelled.
    func hold(while body: @escaping @Sendable (Leadership) async throws -> Void) async throws {
        let result: Result<Void, any Error>
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await keep() }
                group.addTask { try await body(self) }
                defer { group.cancelAll() }
                try await group.next()
            }
            result = .success(())
        } catch {
            result = .failure(error)
        }
        if !Task.isCancelled { await resign() }
        try result.get()
    }

    /// Resigns, so that the next candidate can lead at once. If this fails, the lease expires on its own.
    func resign() async { _ = try? await election.client.revokeLease(lease, timeout: election.patience) }

    private func keep() async throws {
        try await Self.renew(since: since, patience: election.patience, clock: ContinuousClock()) {
            timeout throws(RaftClientError) in
            try await election.client.keepLeaseAlive(lease, timeout: timeout) != nil
        }
    }

    /// Keeps a lease alive until the task is cancelled or the leadership is lost.
    ///
    /// - Parameter keepAlive: Renews the lease within a timeout, and returns whether it still exists.
    static func renew<Time: Clock<Duration>>(
        since: Time.Instant, patience: Duration, clock: Time,
        keepAlive: (Duration) async throws(RaftClientError) -> Bool
    ) async throws {
        var end = since.advanced(by: patience)
        while true {
            try await clock.sleep(until: min(clock.now.advanced(by: patience / 3), end), tolerance: nil)
            let begun = clock.now
            guard begun < end else { throw Lost() }
            do throws(RaftClientError) {
                guard try await keepAlive(begun.duration(to: end)) else {
                    throw RaftClientError(.refused, "the lease is over")
                }
                end = begun.advanced(by: patience)
            } catch {
                // The lease lives at least until `end`, measured by our own clock from before the call.
                guard error.code == .unavailable, clock.now < end else { throw Lost() }
            }
        }
    }

    /// A condition for writes to the cluster itself. A transaction with this comparison has no effect once another
    /// leader has been elected.
    var isHeld: KeyValueTransaction.Comparison {
        KeyValueTransaction.Comparison(key: election.key, property: .created(token))
    }
}
