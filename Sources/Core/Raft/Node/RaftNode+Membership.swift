extension RaftNode {
    /// The members of the cluster, and the calls that change them.
    public var membership: Membership { Membership(node: self) }

    /// Membership changes (Raft §6). Only the leader can make them, one at a time. Each call returns once its change is
    /// committed.
    ///
    /// A call that fails with ``RaftError/Code/outcomeUnknown``, ``RaftError/Code/deadlineExceeded`` or
    /// ``RaftError/Code/cancelled`` may still take effect. Check ``current`` before you repeat it.
    public struct Membership: Sendable {
        let node: RaftNode

        /// The configuration that this node uses, which may not be committed yet. Nil on a node that belongs to no
        /// cluster.
        public var current: ClusterConfiguration? { node.status.configuration }
        /// The log entry that holds the current configuration. Pass it as `ifUnchangedSince` to make a change only if
        /// nobody else has made one.
        public var currentID: LogID { node.status.configurationID }

        /// Adds a node as a learner, which receives the log but does not vote. Adding a node that is already a member
        /// does nothing.
        ///
        /// The node must be new. A node that was removed can return only with an empty data directory.
        ///
        /// - Parameters:
        ///   - id: The id of the new node.
        ///   - address: Its address, as the transport expects it.
        ///   - blocking: Whether to wait until the learner has caught up: it has restored and applied what it got, so it
        ///     can serve and be promoted.
        ///   - promotedWhenReady: Whether this leader or a later one promotes the learner automatically once it has
        ///     caught up and is steady. Nil uses the leader's ``Configuration/promotesLearners``.
        ///   - seen: Make the change only if this entry still holds the current configuration; see ``currentID``.
        ///   - timeout: How long to wait; nil waits without limit.
        /// - Throws: ``RaftError/Code/notLeader``, ``RaftError/Code/changeInProgress``,
        ///   ``RaftError/Code/notCommittedInTerm``, ``RaftError/Code/membershipChanged``,
        ///   ``RaftError/Code/invalidConfiguration``, ``RaftError/Code/overloaded``, ``RaftError/Code/stopped``:
        ///   nothing happened. Or one of the errors listed above, after which the change may still take effect.
        public func add(
            _ id: NodeID, at address: String, blocking: Bool = false, promotedWhenReady: Bool? = nil,
            ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await perform(
                .add(id, address: address, promotedWhenReady: promotedWhenReady), blocking: blocking,
                ifUnchangedSince: seen, timeout: timeout)
        }

        /// Adds a node as a learner, and records in the same entry where it runs.
        ///
        /// Without that, the leader records what the node says about itself, in a later entry. Until then the node counts
        /// for no zone.
        ///
        /// - Throws: The same errors as ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func add(
            _ id: NodeID, at address: String, zone: String?, blocking: Bool = false,
            promotedWhenReady: Bool? = nil, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            let request = ConfigurationRequest.add(
                id, address: address, promotedWhenReady: promotedWhenReady, zone: zone)
            try await complete(request, blocking, false, seen, timeout)
        }

        /// Sets whether a learner is promoted automatically once it has caught up and has been steady for
        /// ``Configuration/steadyInterval``. The setting survives a change of leaders, and ends when the learner
        /// becomes a voter.
        ///
        /// - Throws: ``RaftError/Code/notALearner``, ``RaftError/Code/unknownNode``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func promoteWhenReady(
            _ id: NodeID, _ isWanted: Bool = true, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await perform(.promoteWhenReady(id, isWanted), ifUnchangedSince: seen, timeout: timeout)
        }

        /// Promotes a learner to voter. Waits about a second for a learner that has nearly caught up.
        ///
        /// - Throws: ``RaftError/Code/learnerLags``, ``RaftError/Code/notALearner``, ``RaftError/Code/unknownNode``,
        ///   ``RaftError/Code/quorumAtRisk``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func promote(
            _ id: NodeID, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await perform(.promote(id), ifUnchangedSince: seen, timeout: timeout)
        }

        /// Turns a voter into a learner.
        ///
        /// - Throws: ``RaftError/Code/notAVoter``, ``RaftError/Code/unknownNode``, ``RaftError/Code/emptyMembership``,
        ///   ``RaftError/Code/quorumAtRisk``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func demote(
            _ id: NodeID, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await perform(.demote(id), ifUnchangedSince: seen, timeout: timeout)
        }

        /// Removes a voter or learner, whether it is running or not. A leader that removes itself leads until the
        /// removal is committed.
        ///
        /// - Throws: ``RaftError/Code/unknownNode``, ``RaftError/Code/emptyMembership``,
        ///   ``RaftError/Code/quorumAtRisk``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func remove(
            _ id: NodeID, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await perform(.remove(id), ifUnchangedSince: seen, timeout: timeout)
        }

        /// Replaces the whole set of voters in one change. Former voters are removed, or stay as learners if
        /// `keepingOthers` is true. Waits about a second for learners that have nearly caught up.
        ///
        /// - Throws: ``RaftError/Code/learnerLags``, ``RaftError/Code/unknownNode``,
        ///   ``RaftError/Code/emptyMembership``, ``RaftError/Code/quorumAtRisk``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func replaceVoters(
            with voters: [NodeID], keepingOthers: Bool = false, ifUnchangedSince seen: LogID? = nil,
            timeout: Duration? = nil
        ) async throws(RaftError) {
            try await perform(
                .replaceVoters(voters, keepingOthers: keepingOthers), ifUnchangedSince: seen, timeout: timeout)
        }

        /// Changes a member's address. Until the member answers at the new address, it is also tried at the old one, so
        /// a wrong address does not disconnect it.
        ///
        /// - Throws: ``RaftError/Code/unknownNode``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func changeAddress(
            of id: NodeID, to address: String, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await perform(.changeAddress(id, to: address), ifUnchangedSince: seen, timeout: timeout)
        }

        /// Allows leaders to serve reads by lease (``ReadConsistency/lease``), or ends that.
        ///
        /// After a voter has heard from a leader, it votes for nobody else during `window`, measured on its own clock.
        /// A voter that has just started also waits that long before it votes.
        ///
        /// `window` must be above zero, and at most the lower bound of every node's ``Configuration/electionTimeout``.
        /// After subtracting the allowed clock drift, it must be longer than a heartbeat interval. Nil disables leases.
        /// - Throws: ``RaftError/Code/invalidConfiguration``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func allowLeases(
            _ window: Duration?, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await perform(.allowLeases(window), ifUnchangedSince: seen, timeout: timeout)
        }

        /// Redirects a change of voters that is in progress, so that it ends with `voters`. Pass the old voters to undo
        /// the change.
        ///
        /// The caller that started the change gets ``RaftError/Code/changeRedirected``. A change can be undone even if
        /// too few of the new voters answer, unless the leader that started it is gone.
        ///
        /// - Throws: ``RaftError/Code/notInProgress``, ``RaftError/Code/learnerLags``, ``RaftError/Code/unknownNode``,
        ///   ``RaftError/Code/emptyMembership``, ``RaftError/Code/quorumAtRisk``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func redirect(to voters: [NodeID], timeout: Duration? = nil) async throws(RaftError) {
            try await perform(.redirect(to: voters), timeout: timeout)
        }

        /// Raises the version of the cluster, unless it is that high already. From then on, a release of swift-raft that cannot
        /// read it does not start on the data.
        ///
        /// The leader does this by itself, unless ``Configuration/raisesClusterVersion`` is false.
        ///
        /// - Throws: ``RaftError/Code/invalidConfiguration`` if a member cannot read this version or does not answer, or the
        ///   same errors as ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func raiseClusterVersion(
            to version: ClusterVersion = .newest, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await complete(.version(version), false, false, seen, timeout)
        }

        /// Like ``raiseClusterVersion(to:ifUnchangedSince:timeout:)``, for the version of your program
        /// (``Configuration/applicationVersion``). Its migrations run, and its earlier releases no longer start.
        public func raiseProgramVersion(
            to version: UInt32, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await complete(.programVersion(version), false, false, seen, timeout)
        }

        /// Sets the zone of a member: its data center, rack or cloud zone. With nil, the member returns to its
        /// ``Configuration/zone``, if it has one. ``ClusterConfiguration/zone(of:)`` reads it back.
        ///
        /// With `forced`, the change is made even if too few zones would answer for the copies of each write. Writes then
        /// wait for them.
        ///
        /// - Throws: ``RaftError/Code/unknownNode``, ``RaftError/Code/quorumAtRisk``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func setZone(
            of id: NodeID, to zone: String?, forced: Bool = false, ifUnchangedSince seen: LogID? = nil,
            timeout: Duration? = nil
        ) async throws(RaftError) {
            try await complete(.zone(id, zone), false, forced, seen, timeout)
        }

        /// Sets in how many zones each write must be on disk before it is acknowledged
        /// (``ClusterConfiguration/Policy/durableZones``). With two, the loss of a whole zone loses nothing that was
        /// acknowledged, but writes wait for another zone. 1 is the default.
        ///
        /// With `forced`, the change is made even if fewer zones answer. Writes then wait for them.
        ///
        /// - Throws: ``RaftError/Code/invalidConfiguration`` if the members are in fewer zones,
        ///   ``RaftError/Code/quorumAtRisk``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func setDurableZones(
            _ count: Int, forced: Bool = false, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await complete(.durableZones(count), false, forced, seen, timeout)
        }

        /// Sets the zone in which the cluster should be led (``ClusterConfiguration/Policy/preferredZone``). Leadership moves
        /// there once a member there is steady. Nil allows any zone.
        ///
        /// - Throws: ``RaftError/Code/invalidConfiguration`` if no member is in that zone, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func setPreferredZone(
            _ zone: String?, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await complete(.preferredZone(zone), false, false, seen, timeout)
        }

        /// Sets whether a learner is a standby: it replaces a voter of its zone that has been silent for
        /// ``ClusterConfiguration/Policy/standbyDelay``.
        ///
        /// - Throws: ``RaftError/Code/notALearner``, ``RaftError/Code/unknownNode``, or the same errors as
        ///   ``add(_:at:blocking:promotedWhenReady:ifUnchangedSince:timeout:)``.
        public func setStandby(_ id: NodeID, _ isStandby: Bool = true, timeout: Duration? = nil) async throws(RaftError)
        {
            try await complete(.standby(.mark(id, isStandby)), false, false, nil, timeout)
        }

        /// Sets how long a voter must be silent before a standby replaces it: 1 second to 30 days.
        public func setStandbyDelay(_ delay: Duration, timeout: Duration? = nil) async throws(RaftError) {
            try await complete(.standby(.delay(delay)), false, false, nil, timeout)
        }

        /// Forbids standbys to replace voters, or allows it again.
        public func pauseStandbys(_ isPaused: Bool = true, timeout: Duration? = nil) async throws(RaftError) {
            try await complete(.standby(.pause(isPaused)), false, false, nil, timeout)
        }

        /// Performs any of these changes, given as a value.
        ///
        /// With `forced`, the change is made even if too few of the new voters or of the zones answer, instead of
        /// throwing ``RaftError/Code/quorumAtRisk``. If the voters stay silent, the leader undoes the change before it
        /// would have to step down. If the zones do, writes wait for them.
        public func perform(
            _ request: MembershipRequest, blocking: Bool = false, forced: Bool = false,
            ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await complete(.membership(request), blocking, forced, seen, timeout)
        }

        /// Like ``perform(_:blocking:forced:ifUnchangedSince:timeout:)``, with a completion handler. `completion` is
        /// called once, on any thread.
        package func perform(
            _ request: MembershipRequest, blocking: Bool = false, forced: Bool = false,
            ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil,
            completion: @escaping @Sendable (Result<Void, RaftError>) -> Void
        ) {
            post(.membership(request), blocking, forced, seen, timeout, PendingCompletion(completion))
        }

        /// Performs a change of the members or of what the configuration says about places. `completion` is called once,
        /// on any thread.
        package func perform(
            _ request: ConfigurationRequest, blocking: Bool = false, forced: Bool = false,
            ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil,
            completion: @escaping @Sendable (Result<Void, RaftError>) -> Void
        ) {
            post(request, blocking, forced, seen, timeout, PendingCompletion(completion))
        }

        private func complete(
            _ request: ConfigurationRequest, _ isBlocking: Bool, _ isForced: Bool, _ seen: LogID?, _ timeout: Duration?
        ) async throws(RaftError) {
            let slot = PendingCallSlot(outcomeIfCancelled: .unknown)
            try await waiting(slot) { done in
                let call = PendingCompletion(done)
                post(request, isBlocking, isForced, seen, timeout, call)
                slot.set(call)
            }
        }

        private func post(
            _ request: ConfigurationRequest, _ isBlocking: Bool, _ isForced: Bool, _ seen: LogID?, _ timeout: Duration?,
            _ call: PendingCompletion
        ) {
            let order = PendingMembershipChange(
                request: request, isBlocking: isBlocking, ifUnchangedSince: seen, isForced: isForced,
                timeout: timeout?.bounded,
                call: call)
            node.offer(.admin(.changeMembership(order)), call)
        }
    }
}
