internal import RaftCommandLine
internal import RaftStorage

/// What a host's `serve` command runs: the program's defaults, and over them the variables and flags.
struct HostPlan {
    let serve: ServePlan
    let host: HostConfiguration

    /// - Parameter version: that of the service, whatever the defaults say.
    init(_ values: SettingValues, defaults: (inout HostOptions, inout Configuration) -> Void, version: UInt32)
        throws(Failure)
    {
        var options = HostOptions()
        serve = try ServePlan(.host, values) { plan in
            defaults(&options, &plan.process.node)
            plan.process.options = options.process
            plan.process.acceptsUnlistedHosts = options.acceptsUnlistedHosts
            plan.process.endsAfterHang = true
            plan.process.node.applicationVersion = version
            plan.host.adopt(options.configuration)
        }
        options.configuration.adopt(serve.host)
        host = options.configuration
    }
}

extension HostFlags {
    fileprivate mutating func adopt(_ defaults: HostConfiguration) {
        zone = defaults.zone
        leaderZones = defaults.leaderZones
        memoryLimitBytes = defaults.memoryLimitBytes
        maximumSnapshotBytesPerSecond = defaults.maximumSnapshotBytesPerSecond
        movesActorGroups = defaults.movesActorGroups
        replacesHostsAfter = defaults.replacesHostsAfter
    }
}

extension HostConfiguration {
    fileprivate mutating func adopt(_ flags: HostFlags) {
        zone = flags.zone
        leaderZones = flags.leaderZones
        memoryLimitBytes = flags.memoryLimitBytes
        maximumSnapshotBytesPerSecond = flags.maximumSnapshotBytesPerSecond
        movesActorGroups = flags.movesActorGroups
        replacesHostsAfter = flags.replacesHostsAfter
        recallsHosts = flags.recallsHosts
    }
}
