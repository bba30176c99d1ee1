internal import Raft

/// Regular backups. The members with this setting make the backups of the cluster in turn.
public struct BackupSettings: Hashable, Sendable {
    /// The folder for the backups, which must exist. Several members may use the same one.
    public var directory: String
    /// The time between two backups of the cluster, whichever member makes them.
    public var interval: Duration
    /// The number of backups that stay in the folder; at least 1. Older ones are removed after a newer one was verified.
    public var maximumCount: Int

    public init(directory: String, interval: Duration = .seconds(6 * 3600), maximumCount: Int = 14) {
        self.directory = directory
        self.interval = interval
        self.maximumCount = maximumCount
    }

    func validate() throws(RaftError) {
        guard interval <= .zero || maximumCount < 1 else { return }
        throw RaftError(
            .invalidConfiguration,
            "backups have an interval of \(interval) and a maximumCount of \(maximumCount); both must be above zero")
    }
}
