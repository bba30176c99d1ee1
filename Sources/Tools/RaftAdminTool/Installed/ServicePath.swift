internal import RaftPlatform
internal import RaftStorage

/// A path in one of the service's variables.
struct ServicePath {
    let variable: String
    let path: String
    let use: ServiceSandbox.Use
    private let isFolder: Bool

    private static let stateFolder = "/var/lib/raft"

    /// Finds the paths by the table of settings, so that a new setting is checked too.
    static func all(of kind: NodeStart.Starter, in variables: (String) -> String?) throws(Failure) -> [ServicePath] {
        var paths: [ServicePath] = []
        for setting in SettingTable.settings(of: kind) {
            let variable = setting.variable
            guard let text = Console.setting(variables(variable)) else { continue }
            switch setting.value.name {
            case "dir": paths.append(ServicePath(variable: variable, path: text, use: .storing, isFolder: true))
            case "file":
                let use = Self.use(ofFile: setting.flag)
                paths.append(ServicePath(variable: variable, path: text, use: use, isFolder: false))
            case "command":
                // An argument may be a path on another machine.
                guard let program = try CommandWords.split(text, variable).first, program.hasPrefix("/") else {
                    continue
                }
                paths.append(ServicePath(variable: variable, path: program, use: .reading, isFolder: false))
            default: break
            }
        }
        return paths
    }

    private static func use(ofFile flag: String) -> ServiceSandbox.Use {
        switch flag {
        case "--audit", "--trace": .storing
        case "--health": .socket
        default: .reading
        }
    }

    /// Refuses a path that the unit hides, empties or makes read-only.
    func checkSandbox() throws(Failure) { try checkSandbox(at: path) }

    /// The same for the place to which the symbolic links of this machine lead.
    func checkSandbox(under root: String) throws(Failure) {
        try checkSandbox()
        let existing = Self.nearestExisting(path, under: root)
        guard let real = Self.resolved(root + existing), let top = Self.resolved(root + "/") else { return }
        let inside = root.isEmpty ? real[...] : real.trimmingPrefix(top)
        try checkSandbox(at: "\(inside)/\(path.dropFirst(existing.count))")
    }

    private func checkSandbox(at place: String) throws(Failure) {
        guard let fault = ServiceSandbox.fault(of: place, for: use) else { return }
        let advice =
            switch use {
            case .reading: "/etc/raft or /opt"
            case .storing: "\(Self.stateFolder) or /srv"
            case .socket: ServiceSandbox.runtimeFolder
            }
        throw Failure(.usage, "\(variable) names \(path), but \(fault); set it to a path in \(advice)")
    }

    /// The folder in which the service writes; nil if it only reads.
    private var folder: String? {
        guard use != .reading else { return nil }
        return isFolder ? path : Self.parent(path)
    }

    /// Whether the service writes on the disk of `/var/lib/raft`. A folder elsewhere may be a disk that is not mounted.
    private var isInStateFolder: Bool { (path + "/").hasPrefix(Self.stateFolder + "/") }

    /// The node creates its data directory, and those above it.
    private var isData: Bool { variable == "RAFT_DATA" }

    /// Refuses a place at which the service certainly cannot write. Groups and access lists are not judged.
    func checkIsWritable(by service: FileOwner, under root: String) throws(Failure) {
        guard let folder, path.hasPrefix("/"), !isInStateFolder, folder != ServiceSandbox.runtimeFolder else { return }
        // A device, a pipe, or a file that was made for the service.
        if use == .storing, !isFolder, access(root + path, F_OK) == 0 { return }
        let place = isData ? Self.nearestExisting(folder, under: root) : folder
        var status = stat()
        if stat(root + place, &status) == 0, status.st_uid == service.user || status.st_mode & 0o022 != 0 { return }
        // Beside its data directory, a node records that it has had data.
        let wanted = isData && Self.parent(folder).count > place.count ? Self.parent(folder) : folder
        let isShared = !isFolder && access(root + folder, F_OK) == 0
        let remedy =
            isShared
            ? "set it to a path in a folder of that user, such as \(Self.stateFolder)"
            : "mount its disk if it has one, run `install -d -o raft -g raft \(ShellWord.quoted(wanted))`, and repeat this command"
        throw Failure(.refused, "\(variable) names \(path), but the user raft cannot write there; \(remedy)")
    }

    /// Creates the folders that are missing below `/var/lib/raft`.
    func makeFolder(for service: FileOwner, under root: String) throws(Failure) {
        guard let folder, isInStateFolder, !isData else { return }
        var made = root
        for name in folder.split(separator: "/") {
            made += "/" + name
            guard made.count > (root + Self.stateFolder).count, mkdir(made, 0o700) == 0 else { continue }
            try service.take(made)
        }
    }

    private static func parent(_ path: String) -> String {
        let name = path.split(separator: "/").last
        return name.map { String(path[..<$0.startIndex].dropLast()) } ?? ""
    }

    /// The longest beginning of a path that exists; empty for the root.
    private static func nearestExisting(_ path: String, under root: String) -> String {
        var existing = path
        while !existing.isEmpty, access(root + existing, F_OK) != 0 { existing = parent(existing) }
        return existing
    }

    private static func resolved(_ path: String) -> String? {
        guard let real = realpath(path, nil) else { return nil }
        defer { free(real) }
        return String(cString: real)
    }
}
