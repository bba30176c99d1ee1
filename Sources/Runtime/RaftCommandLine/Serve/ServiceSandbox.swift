/// Which paths a process can use under `raft.service`, whether the package or a bundle has installed that unit.
///
/// The unit lists no writable paths: apart from the places here, the owners and modes of the files decide.
package enum ServiceSandbox {
    /// What a process does with a path.
    package enum Use: Sendable {
        case reading
        /// What it writes there must survive a restart.
        case storing
        case socket
    }

    /// The unit's `RuntimeDirectory`.
    package static let runtimeFolder = "/run/raft"

    /// `PrivateTmp` gives the process empty folders here, and deletes them when it stops.
    private static let temporary = ["/tmp", "/var/tmp"]
    /// By `ProtectHome`.
    private static let hidden = ["/home", "/root", "/run/user"]
    /// By `ProtectSystem`. The unit exempts `/usr/local`.
    private static let readOnly = ["/usr", "/etc", "/boot", "/efi"]
    private static let inMemory = ["/run", "/var/lock", "/dev/shm"]

    /// Why the service cannot use a path; nil if it can. Symbolic links are not followed.
    package static func fault(of path: String, for use: Use) -> String? {
        guard path.hasPrefix("/") else { return "it is not an absolute path" }
        let path = Path(path)
        if let folder = hidden.first(where: path.isWithin) { return "the service cannot see \(folder)" }
        if let folder = temporary.first(where: path.isWithin) {
            return "the service has its own \(folder), which every restart empties"
        }
        if use == .socket, path.names.dropLast().elementsEqual(Path(runtimeFolder).names) { return nil }
        if path.isWithin(runtimeFolder) { return "every restart empties \(runtimeFolder)" }
        guard use != .reading else { return nil }
        if let folder = inMemory.first(where: path.isWithin) { return "a reboot empties \(folder)" }
        if let folder = readOnly.first(where: path.isWithin), !path.isWithin("/usr/local") {
            return "\(folder) is read-only for the service"
        }
        return nil
    }

    /// Refuses a path for data that the end of this process would delete. An operator may set it without a bundle.
    static func check(_ path: String, of flag: String, environment: (String) -> String?) throws(Failure) {
        guard environment("RUNTIME_DIRECTORY") == runtimeFolder,
            let folder = (temporary + [runtimeFolder]).first(where: Path(path).isWithin)
        else { return }
        throw Failure(
            .usage,
            "\(flag) \(path): systemd deletes what this service has in \(folder) whenever it stops; set \(Setting.variable(of: flag)) to a path in /var/lib/raft or /srv"
        )
    }

    /// A path from the root, in one spelling.
    private struct Path {
        private(set) var names: [Substring] = []

        init(_ text: String) {
            for name in text.split(separator: "/") where name != "." {
                if name == ".." { _ = names.popLast() } else { names.append(name) }
            }
            if names.starts(with: ["var", "run"]) { names.removeFirst() }
        }

        func isWithin(_ folder: String) -> Bool { names.starts(with: folder.split(separator: "/")) }
    }
}
