package import Raft
internal import RaftStorage

/// Keeps a process from serving a generation that was superseded, and from beginning a new one by accident.
package struct GenerationGuard: Sendable {
    private let settings: ProcessSettings
    private var fileSystem: any StorageFileSystem { settings.system.fileSystem }

    package init(_ settings: ProcessSettings) { self.settings = settings }

    /// Call it before the directory is opened. ``NodeStart`` judges the empty directory of a single node.
    func checkStart() throws(RaftError) {
        let (path, id) = (settings.directory, settings.node.id)
        try EndMark(in: path, fileSystem: fileSystem).check()
        guard settings.kind == .host, settings.origin != .join,
            case .empty? = try? DataDirectory.contents(of: path, fileSystem: fileSystem)
        else {
            return
        }
        guard settings.origin == .bootstrap else {
            throw RaftError(
                .wrongDirectory,
                "there is no data in \(path); check --data, and that its disk is mounted. The first hosts of a new service need --bootstrap; a host that is added or has lost its disk needs --join"
            )
        }
        guard try !started.isThere() else {
            throw RaftError(
                .wrongDirectory,
                "there is no data in \(path), but host \(id) has had data there; mount its disk. If the data is lost, start without bootstrap, or restore a backup. To begin a new, empty service, remove \(started.path) on each host"
            )
        }
        try checkHasNoBackups()
    }

    /// Refuses a bootstrap beside backups of this cluster's name. They show that it has run, and that it needs a restore.
    func checkHasNoBackups() throws(RaftError) {
        guard let backup = settings.backup, let name = backup.findBackup(of: settings.node.cluster) else { return }
        let (whole, member) = settings.kind == .host ? ("service", "host") : ("cluster", "node")
        let join = settings.usesFlags ? "with --join" : "as one that joins"
        throw RaftError(
            .wrongDirectory,
            "there is no data in \(settings.directory), but the \(whole) has run before: there is a backup \(backup.directory)/\(name). If other \(member)s have the data, start this one \(join); otherwise restore a backup. To begin a new, empty \(whole), choose another folder for its backups"
        )
    }

    private var started: StartedMark {
        StartedMark(
            beside: settings.directory, cluster: settings.node.cluster, node: settings.node.id, fileSystem: fileSystem)
    }

    /// Records beside the directory that it has had data.
    package func noteStart() throws(RaftError) { try started.leave() }

    /// Records that a later generation has replaced this one, and returns the error with which the process stops.
    package func superseded(by successor: NodeID) -> RaftError {
        EndMark(in: settings.directory, fileSystem: fileSystem).leave(successor: successor)
    }
}
