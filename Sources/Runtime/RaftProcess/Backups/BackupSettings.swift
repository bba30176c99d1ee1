internal import Raft

/// Regular backups. The members with this setting make the backups of the cluster in turn.
public struct BackupSettings: Hashable, Sendable {
    /// The folder for the backups, which must exist. Several members may use the same one.
    ///
    /// A member begins no backup that would leave less than 1 GiB free. On a disk below 10 GiB, the limit is a tenth of
    /// the disk.
    public var directory: String
    /// The time between two backups of the cluster, whichever member makes them.
    public var interval: Duration
    /// The number of backups that stay in the folder; at least 1. Older ones are removed after a newer one was verified.
    ///
    /// If members share a folder, the count covers the backups of all. Backups from before a restore or a recovery stay
    /// until you remove them.
    public var maximumCount: Int
    /// A program and its arguments that encrypt standard input to standard output, such as `["age", "-R", "backup.pub"]`.
    /// If it fails, no backup is made. No command runs in a shell.
    ///
    /// A program that only copies or compresses its input counts as failed. It is killed after 10 minutes without
    /// progress.
    public var encrypt: [String]?
    /// A program and its arguments that copy the file `{file}` to another site, under the name `{name}`. It needs
    /// ``encrypt`` and ``fetch``.
    ///
    /// An upload may take 10 minutes plus 4 s per MiB. Once the copy is verified, the local name ends in `.sent`. While
    /// uploads fail, the newest attempt stays as `.unsent`.
    public var upload: [String]?
    /// A program and its arguments that write the copy `{name}` to standard output. A backup counts only if the bytes match.
    /// The program is killed after 10 minutes without progress.
    public var fetch: [String]?

    public init(directory: String, interval: Duration = .seconds(6 * 3600), maximumCount: Int = 14) {
        self.directory = directory
        self.interval = interval
        self.maximumCount = maximumCount
    }

    /// What is wrong with the commands; nil if nothing is.
    ///
    /// - Parameter prefix: what the message puts before the name of a setting.
    package func commandProblem(prefix: String) -> String? {
        for (name, command) in [("encrypt", encrypt), ("upload", upload), ("fetch", fetch)] {
            if let command, command.first?.isEmpty ?? true { return "\(prefix)\(name) is empty; name a program" }
        }
        func has(_ command: [String]?, _ word: String) -> Bool { command?.contains { $0.contains(word) } ?? false }
        if has(encrypt, "{file}") || has(encrypt, "{name}") {
            return "\(prefix)encrypt gets no file; it must read standard input and write standard output"
        }
        guard upload != nil || fetch != nil else { return nil }
        guard upload != nil, fetch != nil else {
            return "\(prefix)upload and \(prefix)fetch need each other: every copy is fetched and compared"
        }
        guard encrypt != nil else { return "\(prefix)upload needs \(prefix)encrypt: plaintext is never uploaded" }
        guard has(upload, "{file}"), has(upload, "{name}") else {
            return "\(prefix)upload needs {file} and {name}, as in: rclone copyto {file} offsite:backups/{name}"
        }
        guard has(fetch, "{name}"), !has(fetch, "{file}") else {
            return "\(prefix)fetch needs {name} and no {file}, as in: rclone cat offsite:backups/{name}"
        }
        return nil
    }

    /// The name of a backup of this cluster in the folder; nil if none can be found. It blocks.
    func findBackup(of cluster: String) -> String? {
        try? BackupFolder(path: directory, cluster: cluster, node: 0).contents().complete.last?.name
    }

    func validate() throws(RaftError) {
        if let problem = commandProblem(prefix: "backup.") { throw RaftError(.invalidConfiguration, problem) }
        guard interval <= .zero || maximumCount < 1 else { return }
        throw RaftError(
            .invalidConfiguration,
            "backups have an interval of \(interval) and a maximumCount of \(maximumCount); both must be above zero")
    }
}
