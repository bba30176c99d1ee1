public import Raft
internal import RaftTransport

// Where the members are, where the cluster should be led, and where it keeps its entries.

extension ClusterAdministration {
    /// Adds a node as a learner, and records in the same entry where it runs. If the node is a
    /// member already, only its zone is set.
    ///
    /// Needs a certificate of role `admin`.
    ///
    /// - Parameters:
    ///   - id: the id of the new node.
    ///   - address: its address, as the transport expects it.
    ///   - zone: nil for the zone with which the node is started.
    ///   - promotedWhenReady: whether the node gets a vote once it has caught up; nil for the leader's setting.
    ///   - waiting: whether to wait until the node has caught up and can be promoted.
    ///   - seen: makes the change only if the members are still those of this entry.
    ///   - timeout: the timeout of the whole call; nil for that of the client.
    /// - Throws: ``RaftClientError/Code/outcomeUnknown`` also if the node was added, but its zone is not confirmed, or it
    ///   has not caught up in time.
    public func addMember(
        _ id: NodeID, at address: String, zone: String? = nil, promotedWhenReady: Bool? = nil,
        waiting: Bool = false, ifUnchangedSince seen: LogID? = nil, timeout: Duration? = nil
    ) async throws(RaftClientError) {
        let deadline = clock.now + (timeout?.bounded ?? router.options.timeout)
        func timeLeft() -> Duration { max(deadline - clock.now, .milliseconds(1)) }
        let request = ConfigurationRequest.add(id, address: address, promotedWhenReady: promotedWhenReady, zone: zone)
        // The wait is a call of its own, so that its timeout is told from a node that was not added.
        try await change(request, ifUnchangedSince: seen, timeout: timeLeft())
        if let zone {
            // A leader of 0.8.0 at cluster version 1 has left out the zone. At any other, this changes nothing.
            do throws(RaftClientError) { try await setZone(of: id, to: zone, timeout: timeLeft()) } catch {
                throw RaftClientError(
                    .outcomeUnknown,
                    "node \(id) was added, but its zone may not be set; run `raft member zone \(id) \(ShellWord.quoted(zone))`: \(error.message)",
                    reason: error.reason
                )
            }
        }
        guard waiting else { return }
        do throws(RaftClientError) { try await change(request, waiting: true, timeout: timeLeft()) } catch {
            throw RaftClientError(
                .outcomeUnknown, "node \(id) was added, but has not caught up: \(error.message)", reason: error.reason)
        }
    }

    /// Sets the zone of a member: its data center, rack or cloud zone. Nil clears it.
    ///
    /// Needs a certificate of role `admin`. A member that was started with a zone names it by itself.
    public func setZone(
        of member: NodeID, to zone: String?, timeout: Duration? = nil
    ) async throws(RaftClientError) {
        try await setZone(of: member, to: zone, forced: false, timeout: timeout)
    }

    /// Like ``setZone(of:to:timeout:)``.
    ///
    /// With `forced`, the change is made even if too few zones would answer for the copies of each write. Writes then
    /// wait for them.
    public func setZone(
        of member: NodeID, to zone: String?, forced: Bool, timeout: Duration? = nil
    ) async throws(RaftClientError) {
        try await change(.zone(member, zone), forced: forced, timeout: timeout)
    }

    /// Sets the zone in which the cluster should be led. Leadership moves there once a member there is steady. Nil allows
    /// any zone.
    ///
    /// Needs a certificate of role `admin`.
    public func setPreferredZone(_ zone: String?, timeout: Duration? = nil) async throws(RaftClientError) {
        try await change(.preferredZone(zone), timeout: timeout)
    }

    /// Sets in how many zones each write must be on disk before it is acknowledged. With two, the loss of a whole zone
    /// loses nothing that was acknowledged, but writes wait for another zone. 1 is the default.
    ///
    /// Needs a certificate of role `admin`.
    public func setDurableZones(_ count: Int, timeout: Duration? = nil) async throws(RaftClientError) {
        try await setDurableZones(count, forced: false, timeout: timeout)
    }

    /// Like ``setDurableZones(_:timeout:)``.
    ///
    /// With `forced`, the change is made even if fewer zones answer. Writes then wait for them.
    public func setDurableZones(_ count: Int, forced: Bool, timeout: Duration? = nil) async throws(RaftClientError) {
        try await change(.durableZones(count), forced: forced, timeout: timeout)
    }
}
