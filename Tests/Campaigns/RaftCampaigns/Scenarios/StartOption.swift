internal import Raft

/// A setting that a scenario may give to single nodes, and change when it starts them again.
enum StartOption {
    case electionTimeout(ClosedRange<Duration>)
    case heartbeat(Duration)
    /// The newest cluster version that the node can read.
    case release(ClusterVersion)
    case applicationVersion(UInt32)
    /// The node has moved there, and its setting says so.
    case zone(String)
}

extension Configuration {
    /// These settings with the options. A later option replaces an earlier one.
    func with(_ options: [StartOption]) -> Configuration {
        var changed = self
        for option in options {
            switch option {
            case .electionTimeout(let range): changed.electionTimeout = range
            case .heartbeat(let interval): changed.heartbeatInterval = interval
            case .release(let version): changed.environment.play(version)
            case .applicationVersion(let version): changed.applicationVersion = version
            case .zone(let zone): changed.zone = zone
            }
        }
        return changed
    }
}
