/// Decides whether a node has the memory for new idempotency keys.
package protocol KeyRoom: Sendable {
    func hasRoom(besideKeyBytes keyBytes: Int) -> Bool
}

extension RaftNode {
    /// Returns the key of a command as it enters the log.
    ///
    /// - Throws: if the cluster could not honor the key.
    @inline(never)
    func admit(_ key: KeyHeader, in session: SessionRequest?) throws(RaftError) -> KeyHeader {
        guard Machine.sessions != .none else {
            throw RaftError(
                .invalidConfiguration,
                "idempotency keys are stored with the sessions, and the state machine's `sessions` is .none; return .kept and store them, or give the command an id that `apply` recognizes"
            )
        }
        guard session != nil else {
            throw RaftError(.invalidConfiguration, "a command with a key needs a session; let the client use sessions")
        }
        guard settings.environment.clocks != nil else {
            throw RaftError(.invalidConfiguration, "node \(settings.id) keeps no idempotency keys; write without one")
        }
        if let refusal = handle.withStatus(Self.refusalOfKeys) { throw refusal }
        var key = key
        key.setLifetime(settings.keyLifetime)
        key.mayBeNew = keyRoom.withLock { $0 }?.hasRoom(besideKeyBytes: applier.sessionCounts.keyBytes) ?? true
        return key
    }

    /// Only a committed configuration proves that no member of 0.8.0 gets the entry.
    private static func refusalOfKeys(_ status: NodeStatus) -> RaftError? {
        guard status.clusterVersion < .writeKeys else { return nil }
        guard status.commitIndex > 0, status.configuration?.policy.version ?? .first < .writeKeys else {
            return status.uncommittedConfiguration
        }
        return RaftError(
            .unsupportedByMembers,
            "a write with a key needs cluster version \(ClusterVersion.writeKeys), and the cluster uses \(status.clusterVersion); upgrade all members, and raise the version if it is held (raiseClusterVersion)"
        )
    }
}

extension RaftError {
    /// This error for a write with a key. A quarantine refuses a command before its key is looked up.
    var forKeyedWrite: RaftError {
        guard isHeld, outcome == .nothingHappened else { return self }
        return with(message: "an earlier command with this key may have been applied; \(message)", outcome: .unknown)
    }
}
