internal import Logging
package import Raft
internal import RaftStorage

// Remembers the other hosts across restarts, and notices one that has started from an old copy of its directory.

extension GroupHost {
    /// How often the progress of a host that answers is written down.
    private static var beatsPerNote: Int { 150 }
    /// How often this host looks whether a retired one has stopped.
    private static var beatsPerRetirement: Int { 25 }
    private static var formerDiskCount: Int { 63 }

    func recallHosts() {
        if let layout = settings.layout { recallFirstStart(of: layout) }
        for host in memory.hosts {
            guard let known = memory[host: host] else { continue }
            // An operator has retired it.
            if known.isListed, !settings.recallsHosts, connections.listed[host] == nil {
                memory[host: host] = nil
                continue
            }
            metHosts[host] = known
            connections.learn(host, at: known.address)
        }
        connections.beat.disk = DiskState(
            id: directory.rawValue, run: max(random.next(), 1), openedAt: log.openedAt.rawValue,
            position: log.position.rawValue)
        noteVersions()
    }

    private func noteVersions() {
        conditions.versions = connections.peers.mapValues { $0.beat?.version ?? HostBeat.assumedVersion }
    }

    /// A service manager drops the settings of the first start once the process runs, which may be long before the other hosts
    /// do. So until this host has groups, a start without a list continues the last one with a list.
    private func recallFirstStart(of layout: GroupLayout) {
        placement.bootstraps = layout.bootstraps
        guard log.contents.replicas.isEmpty || memory.isFounding else { return }
        guard settings.recallsHosts else {
            memory.firstStart = (layout.bootstraps, connections.listed)
            return
        }
        guard let (bootstraps, hosts) = memory.firstStart else { return }
        placement.bootstraps = bootstraps
        connections.list(hosts)
    }

    func heard(_ beat: HostBeat, from host: NodeID) -> Bool {
        if beat.outdatedRun == connections.beat.disk?.run { fence(noticedBy: host) }
        let known = metHosts[host]?.disks ?? []
        if let disk = beat.disk, known.contains(where: disk.isBehind) { return false }
        let disks =
            beat.disk.map { disk in [disk] + known.filter { $0.id != disk.id }.prefix(Self.formerDiskCount) } ?? known
        let isNew = metHosts[host] == nil || known.first?.run != disks.first?.run
        metHosts[host] = .init(address: beat.address, isListed: connections.listed[host] != nil, disks: disks)
        if isNew { memory[host: host] = metHosts[host] }
        conditions.versions[host] = beat.version
        return true
    }

    /// Called once per heartbeat interval.
    func noteHosts() {
        connections.beat.disk?.position = log.position.rawValue
        let isDue = isStopping || connections.beatCount % Self.beatsPerNote == 0 && !connections.beat.isStalled
        for peer in connections.sortedPeers where isDue || !peer.isReachable && !connections.isCalled(by: peer.id) {
            memory[host: peer.id] = metHosts[peer.id]
        }
        noteVersions()
        passOnRetirements()
        if isStarted, connections.beatCount % Self.beatsPerRetirement == 0 { forgetRetiredHosts() }
        guard !memory.isDurable, isStarted, template.raisesClusterVersion,
            connections.peers.values.allSatisfy({ $0.beat?.disk != nil })
        else { return }
        let known = Set(connections.peers.keys).union([id])
        guard !connections.learnMembers(in: replicas.keys.sorted().map { (id, report($0)) }, besides: known) else {
            return
        }
        logger.notice("all hosts are upgraded; from now on, 0.3.0 cannot open this host's directory")
        memory.makeDurable()
    }

    var outdated: RaftError {
        RaftError(
            .corrupt,
            "host \(id) has started from an old copy of its directory, and has forgotten votes and entries; run `raft group replace-host \(id) \(id)`"
        )
    }

    /// Stops all replicas for good; even a sole voter may have had others since. The directory then takes a new id, with
    /// which the other hosts admit it again.
    private func fence(noticedBy host: NodeID) {
        guard !isFenced, !isStopping else { return }
        isFenced = true
        logger.error("host \(host) has seen more of this host's log: \(outdated.message)")
        memory.makeDurable()
        for replica in replicas.values.sorted(by: { $0.name < $1.name }) {
            memory[isOutdated: replica.incarnation] = true
            stop(replica, LinkEnd(outdated.message)) {}
            keepStopped(replica, outdated)
        }
        directory = Incarnation(rawValue: max(random.next(), 1))
        memory.disk = directory.rawValue
        memory.flush { [self] in connections.beat.disk?.id = directory.rawValue }
    }

    /// Tells this host that it, or another one, is to give up all its replicas.
    package func retire(host: NodeID, within timeout: Duration, _ call: HostCall) {
        run(call, "retiring host \(host)", timeout) { [self] in
            guard host != id else {
                // The others remember it meanwhile. Its disk may be the reason, and may never finish.
                retireItself()
                return call.end(.success(()))
            }
            retiredHosts[host] = retiredHosts[host] ?? metHosts[host]?.disks.first?.id ?? 0
            memory[retiredDiskOf: host] = retiredHosts[host]
            if connections.beat.isStalled { return call.end(.success(())) }
            memory.flush { call.end(.success(())) }
        }
    }

    func retireItself() {
        guard !memory.isRetired, !isStopping else { return }
        memory.isRetired = true
        memory.flush { [self] in connections.beat.isRetired = memory.isRetired }
    }

    /// Tells a retired host so until it has written that down. With another directory it is a new host.
    private func passOnRetirements() {
        for (host, disk) in retiredHosts.sorted(by: { $0.key < $1.key }) {
            guard let peer = connections.peers[host], peer.isReachable, let beat = peer.beat, let own = beat.disk else {
                continue
            }
            if beat.isRetired || own.id != disk {
                (retiredHosts[host], memory[retiredDiskOf: host]) = (nil, nil)
            } else {
                connections.ask(host, .retire, "") { _ in }
            }
        }
    }

    /// Ends once this host neither calls another one, nor counts it for new groups.
    package func forget(host: NodeID, within timeout: Duration, _ call: HostCall) {
        run(call, "forgetting host \(host)", timeout) { [self] in
            if let reason = need(of: host) { return call.end(.failure(RaftError(.invalidConfiguration, reason))) }
            forget(host)
            memory.flush { call.end(.success(())) }
        }
    }

    private func forgetRetiredHosts() {
        for peer in connections.sortedPeers where peer.beat?.isRetired == true && need(of: peer.id) == nil {
            logger.notice("forgetting host \(peer.id), which is retired and has stopped")
            forget(peer.id)
        }
    }

    /// Why a host cannot be forgotten; nil if it can.
    private func need(of host: NodeID) -> String? {
        guard host != id, connections.peers[host]?.isReachable != true, !connections.isCalled(by: host) else {
            return "host \(host) is running; stop it first"
        }
        return replicas.keys.sorted().first { report($0).configuration?.contains(host) == true }.map {
            "host \(host) is a member of group \($0); run `raft group replace-host \(host)` first"
        }
    }

    private func forget(_ host: NodeID) {
        (metHosts[host], memory[host: host]) = (nil, nil)
        connections.forget(host)
        // A group whose founders are all gone can be founded again.
        for name in memory.claimedNames
        where memory[claim: name].founding?.voters.allSatisfy({ address(of: $0) == nil }) == true {
            memory[claim: name] = Claim()
        }
    }
}
