internal import ArgumentParser
package import RaftHosting

/// The flags for regular backups.
package struct BackupFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Make regular backups in this folder. Of the members with this option, one at a time makes the next backup of the cluster. Default: no regular backups.  [RAFT_BACKUP]",
            valueName: "dir"))
    var backup: String?
    @Option(
        help: ArgumentHelp(
            "The time between two regular backups of the cluster, such as 30m. Default: 6h.  [RAFT_EVERY]",
            valueName: "time"))
    var every: String?
    @Option(
        help: ArgumentHelp(
            "How many regular backups to keep in the folder. Default: 14.  [RAFT_KEEP]", valueName: "n"))
    var keep: String?
    @Option(
        help: ArgumentHelp(
            "Pipe each backup through this command, such as 'age -R backup.pub'. If it fails, no backup is made. No command runs in a shell.  [RAFT_BACKUP_ENCRYPT]",
            valueName: "command"))
    var backupEncrypt: String?
    @Option(
        help: ArgumentHelp(
            "Copy each encrypted backup to another site, such as 'rclone copyto {file} offsite:backups/{name}'.  [RAFT_BACKUP_UPLOAD]",
            valueName: "command"))
    var backupUpload: String?
    @Option(
        help: ArgumentHelp(
            "Print an uploaded backup, such as 'rclone cat offsite:backups/{name}'. A backup counts only if the bytes match.  [RAFT_BACKUP_FETCH]",
            valueName: "command"))
    var backupFetch: String?

    package init() {}

    package func settings(_ values: ServeValues, isWitness: Bool) throws(Failure) -> BackupSettings? {
        let interval = try values.time(every, "--every", maximumDays: 366)
        let count = try values.integer(keep, "--keep", 1...100_000)
        let directory = values.optional(backup, "--backup")
        func command(_ value: String?, _ flag: String) throws(Failure) -> [String]? {
            guard let text = values.optional(value, flag) else { return nil }
            guard directory != nil else {
                throw Failure(.usage, "\(flag) has no effect without --backup; add the folder for backups")
            }
            return try CommandWords.split(text, flag)
        }
        // An empty variable, as a template leaves it, must not mean plaintext.
        let encryption = backupEncrypt ?? directory.flatMap { _ in values.environment("RAFT_BACKUP_ENCRYPT") }
        let encrypt = try command(encryption, "--backup-encrypt")
        let upload = try command(backupUpload, "--backup-upload")
        let fetch = try command(backupFetch, "--backup-fetch")
        guard let directory else {
            guard interval == nil, count == nil else {
                throw Failure(.usage, "--every and --keep have no effect without --backup; add the folder for backups")
            }
            return nil
        }
        guard !isWitness else {
            throw Failure(.usage, "--backup: a witness has no data; give the option to other members")
        }
        var settings = BackupSettings(directory: directory)
        (settings.encrypt, settings.upload, settings.fetch) = (encrypt, upload, fetch)
        if let problem = settings.commandProblem(prefix: "--backup-") { throw Failure(.usage, problem) }
        if let count { settings.maximumCount = count }
        if let interval {
            guard interval >= .seconds(1) else { throw Failure(.usage, "--every \(interval.formatted): at least 1s") }
            settings.interval = interval
        }
        return settings
    }
}
