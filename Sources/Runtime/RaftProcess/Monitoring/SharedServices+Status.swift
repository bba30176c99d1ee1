package import Raft
package import RaftProtocol
internal import RaftStorage
internal import RaftTransport

// What a process says about itself, whichever store it has: to `raft status`, to `raft group list` and to Prometheus.

extension SharedServices {
    /// Nil if this process makes no regular backups.
    package var backupStatus: MemberStatus.Backups? { backups.withLock { $0 }?.status }

    package var certificateStatus: MemberStatus.Certificates { .init(certificates.status) }

    package func safeguards(generation: UInt64?, isWitness: Bool = false) -> Safeguards {
        let known = revocations.exchange.own
        var guards = Safeguards()
        guards.generation = generation
        guards.authorities = known.authorityDigest
        guards.revocations = known.listedDigest
        guards.allRevocations = known.totalDigest
        guards.identities = SetDigest.text(of: routes.main.identityRules)
        guards.audit = settings.audit == nil ? "off" : "on"
        guards.backups = isWitness ? nil : settings.backup?.summary ?? Safeguards.noBackups
        return guards
    }

    /// Adds the status of this process to that of a node or a replica.
    func answer(_ call: ServerCall, with status: MemberStatus, access: (any AccessSource)?) {
        var status = status
        status.certificates = certificateStatus
        status.unavailableReason = routes.main.fence ?? status.unavailableReason
        (status.release, status.backups) = (Release.description, backupStatus)
        status.snapshotProgress = directory.snapshotProgress.measure()
        status.activity = activity.report(server)
        status.activity?.encodedPermissions = access?.encoded() ?? []
        // Heartbeats must not wait for the disk.
        thread(named: "raft-status").post(
            Block { [status, directory] in
                var status = status
                status.activity?.measure(directory)
                call.respond(status.encoded())
            })
    }

    func page(of metrics: ServerMetrics, _ store: any ServedStore) -> String {
        activity.flushProgramCalls()
        metrics.noteMemory(server.memoryUse)
        metrics.note(activity.gauges)
        metrics.note(store.gauges)
        metrics.note(["divergence_reports": Double(traps.withLock { $0 }?.divergences.count ?? 0)])
        metrics.note(["program_metrics_dropped": Double(ProgramMetrics.shared.droppedCount)])
        metrics.note(store.links)
        let page = metrics.page(
            store.nodeStatus, certificates.status, connectionCount: server.connectionCount,
            logBytes: try? directory.logBytes(), disk: DiskSpace(of: directory.path), backups: backupStatus,
            now: TLSContext.now)
        return page + (store.access.map(ServerMetrics.text) ?? "") + ProgramMetrics.shared.text
    }
}

extension BackupSettings {
    fileprivate var summary: String {
        "\(maximumCount) kept, one every \(interval.clampedSeconds) s" + (encrypt == nil ? "" : ", encrypted")
            + (upload == nil ? "" : ", uploaded")
    }
}

extension MemberStatus.Certificates {
    init(_ status: TLSStatus) {
        let now = TLSContext.now
        self.init(
            identity: status.principal.uri, notAfter: status.chainNotAfter,
            daysLeft: TLSStatus.days(until: status.chainNotAfter, from: now),
            authorityNotAfter: status.authorityNotAfter,
            listNextUpdate: status.listNextUpdate, revokedCount: UInt64(status.revokedCount),
            reloadCount: UInt64(status.reloadCount), failureCount: UInt64(status.failureCount),
            droppedCount: UInt64(status.droppedCount), problem: status.problem(now: now))
        inUse = status.chain.map(\.text)
        isRevoked = status.ownRevocation != nil
    }
}

extension MemberStatus {
    package init(_ status: NodeStatus) {
        let configuration = status.configuration
        self.init(
            id: status.id, cluster: status.cluster, role: status.role.rawValue, term: status.currentTerm,
            leader: status.leader, last: status.last, commit: status.commitIndex, applied: status.lastApplied,
            snapshot: status.snapshot?.last.index ?? .zero,
            members: configuration?.members.map { member in
                let address = MemberAddress(member.address)
                var shown = Member(
                    id: member.id, address: address.client, isVoter: configuration?.isVoter(member.id) ?? false,
                    incarnation: member.incarnation, preference: member.preference,
                    isPromotedWhenReady: member.isPromotedWhenReady)
                shown.peerAddress = address.peer
                shown.zone = member.zone
                shown.changedZone = status.changedZones[member.id]
                shown.isWitness = member.isWitness
                shown.isStandby = member.isStandby
                return shown
            } ?? [],
            configuration: status.configurationID, isJoint: configuration?.isJoint ?? false,
            isRemoved: status.isRemoved,
            peers: status.peers.map {
                var peer = Peer(
                    id: $0.id, matchIndex: $0.matchIndex, isReachable: $0.isReachable, heardBefore: $0.sinceHeard,
                    steadyFor: $0.steadyFor)
                peer.failure = $0.lastFailure
                peer.roundTrip = $0.roundTrip
                peer.incompatibility = $0.incompatibility
                peer.stall = $0.stall
                return peer
            },
            failureTolerance: status.failureTolerance,
            transfer: status.transfer.map { Transfer(target: $0.target, isTold: $0.isTold, lag: $0.lag) },
            logShortage: status.logShortage?.message, stopReason: status.stopReason?.message)
        copies = status.copies
        links = status.links
        repairs = status.repairs
        handicaps = status.handicaps
        differingMembers = status.differingMembers
        writeStop = status.currentWriteStop
        overload = status.overload?.description
        isClosed = status.difference != nil
        differsOnPurpose = status.difference?.isIntended == true
        comparedIndex = status.comparedIndex
        snapshotProblem = status.snapshotProblem?.cut(toBytes: 1000)
        noLeaderReason = status.noLeaderReason
        policy = configuration?.policy ?? .init()
        leaseWindow = configuration?.leaseWindow
        supportedVersion = .newest
    }
}
