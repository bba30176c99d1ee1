internal import Raft

// Parses the words for zones, witnesses, copies, timers and versions.

extension StatementParser {
    // MARK: Settings

    mutating func placeSetting() throws(Failure) -> ScenarioSettings.Change? {
        if take("copies") { return .copies(try count()) }
        if takePhrase("preferred zone") { return .preferredZone(try zone()) }
        if takePhrase("timers are derived") { return .derivedTimers }
        if takePhrase("incarnations are not bound") { return .unboundIncarnations }
        if takePhrase("version is held") { return .heldVersion }
        // Other statements begin with nodes, too.
        var attempt = self
        guard attempt.take("node") || attempt.take("nodes"), let ids = try? attempt.plainIDs(),
            let change = try attempt.setting(of: ids)
        else { return nil }
        self = attempt
        return change
    }

    private mutating func setting(of ids: [NodeID]) throws(Failure) -> ScenarioSettings.Change? {
        if takePhrase("runs with") || takePhrase("run with") { return .runs(ids, try startOptions()) }
        guard take("is") || take("are") else { return nil }
        if take("witness") || take("witnesses") { return .witnesses(ids, isRecorded: !take("unrecorded")) }
        guard takePhrase("in zone") else { return nil }
        let zone = try zone()
        let isNamed = !take("unnamed")
        return .place(ids, .init(zone: zone, isNamed: isNamed, isRecorded: isNamed && !take("unrecorded")))
    }

    /// Parses `election timeout 1..2 s, release 1`.
    mutating func startOptions() throws(Failure) -> [StartOption] {
        var options: [StartOption] = []
        repeat {
            if takePhrase("election timeout") {
                options.append(.electionTimeout(try durations()))
            } else if take("heartbeat") {
                options.append(.heartbeat(try duration()))
            } else if take("release") {
                options.append(.release(try clusterVersion()))
            } else if takePhrase("application version") {
                options.append(.applicationVersion(UInt32(clamping: try number())))
            } else if take("zone") {
                options.append(.zone(try zone()))
            } else {
                throw expected("election timeout, heartbeat, release, application version or zone")
            }
        } while take("and") || !isEmpty
        return options
    }

    private mutating func zone() throws(Failure) -> String { try word("the name of a zone, such as east,") }

    private mutating func clusterVersion() throws(Failure) -> ClusterVersion {
        let version = ClusterVersion(rawValue: UInt16(clamping: try number()))
        guard version >= .lowest, version <= .newest else {
            throw Failure(reason: "cluster versions are \(ClusterVersion.lowest) to \(ClusterVersion.newest)")
        }
        return version
    }

    // MARK: Events

    mutating func lastingChange() throws(Failure) -> LastingChange? {
        if takePhrase("from now on") {
            if takePhrase("network takes") { return .network(try nanoseconds()) }
            guard takePhrase("disks take") else { throw expected("\"network takes\" or \"disks take\"") }
            return .disks(try nanoseconds())
        }
        if takePhrase("distant links carry") {
            let count = try count()
            try require("bytes per second")
            return .bandwidth(bytesPerSecond: count)
        }
        guard take("zones") else { return nil }
        var zones: (String, String)?
        if next != "are" {
            let first = try zone()
            try require("and")
            zones = (first, try zone())
        }
        try require("are")
        let time = try duration()
        try require("apart")
        return .distance(time, between: zones)
    }

    /// Parses `3000 bytes`.
    mutating func valueSize() throws(Failure) -> Int {
        let size = try count()
        guard size <= 1 << 24 else { throw Failure(reason: "a value has at most \(1 << 24) bytes") }
        try require("bytes")
        return size
    }

    /// Parses the whole text as a request that names a place or a version. Nil if it is none.
    mutating func placeRequest() throws(Failure) -> ConfigurationRequest? {
        let request: ConfigurationRequest
        if words.contains("zone"), take("add") {
            let id = NodeID(try number())
            let zone = takePhrase("in zone") ? try zone() : nil
            request = .add(id, address: "simulated:\(id)", promotedWhenReady: nil, zone: zone)
        } else if take("record") {
            let id = NodeID(try number())
            try require("in")
            request = .zone(id, try zone(unless: "no zone"))
        } else if take("prefer") {
            request = .preferredZone(try zone(unless: "no zone"))
        } else if take("keep") {
            request = .durableZones(try count())
            if !take("copy") { try require("copies") }
        } else if take("raise") {
            try require("version to")
            request = .version(try clusterVersion())
        } else {
            return nil
        }
        if let next { throw Failure(reason: "unexpected \"\(next)\"") }
        return request
    }

    /// Parses `zone east`, or the phrase for none.
    private mutating func zone(unless none: String) throws(Failure) -> String? {
        if takePhrase(none) { return nil }
        try require("zone")
        return try zone()
    }

    // MARK: Conditions

    /// Parses `on the disks of 1 2`, `only on the disk of 1` or `in 2 zones`.
    mutating func whereabouts() throws(Failure) -> Whereabouts? {
        if take("in") {
            let count = try count()
            try require("zones")
            return .zones(atLeast: count)
        }
        let isExact = takePhrase("only on")
        guard isExact || take("on") else { return nil }
        if !takePhrase("disk of") { try require("disks of") }
        return .disks(try nodes(), isExact: isExact)
    }

    mutating func placeAttribute() throws(Failure) -> PlaceAttribute? {
        if takePhrase("zone of") {
            let id = NodeID(try number())
            return .zone(of: id, take("none") ? nil : try zone())
        }
        if takePhrase("recorded timeout") {
            if take("none") { return .recordedTimeout(.equal, .zero) }
            let comparison = comparison()
            return .recordedTimeout(comparison, try duration())
        }
        if take("copies") { return .copies(try count()) }
        if takePhrase("cluster version") { return .clusterVersion(try number()) }
        if takePhrase("application version") { return .applicationVersion(try number()) }
        if take("witnesses") { return .witnesses(try idsOrNone()) }
        if take("holders") { return .holders(try idsOrNone()) }
        if take("absent") { return .absent(try idsOrNone()) }
        if takePhrase("catching up") { return .catchingUp(try idsOrNone()) }
        return nil
    }

    private mutating func idsOrNone() throws(Failure) -> [NodeID] { take("none") ? [] : try plainIDs().sorted() }
}
