internal import RaftPlatform
internal import RaftProcess
internal import RaftStorage

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The files of the package's service on one machine.
struct Installation {
    enum FirstStart { case bootstrap, join }

    /// What ``install(_:start:replacing:)`` has found.
    struct Node {
        let title: String
        let hasData: Bool
        /// Whether the node was installed already, so that its certificates and settings are unchanged.
        let isKept: Bool
        /// Whether a node that runs needs a restart, for its variables or its unit.
        let hasNewSettings: Bool
        /// How the settings differ from the bundle's.
        let notes: [String]
    }

    static let context = ClusterContext.installedPath
    static let data = "/var/lib/raft/data"
    static let health = ServiceSandbox.runtimeFolder + "/health"

    /// The prefix of all paths; empty except in tests.
    var root = ""
    var service = FileOwner.service
    var lacksAddress = Self.lacks(address:)

    /// The unit reads this file, and removes it once the node has started.
    var firstStart: String { root + "/run/raft-first-start" }
    private func file(_ name: String) -> String { "\(root)/etc/raft/\(name)" }

    private func text(_ name: String) throws(Failure) -> String? { try PlainFile.optionalText(file(name)) }

    /// Checks everything, then writes the files. Returns nil for the operator's bundle.
    func install(_ bundle: BundleFile, start: FirstStart?, replacing: Bool) throws -> Node? {
        guard let settings = bundle.settings else {
            guard start == nil else {
                throw Failure(.usage, "the operator's bundle starts no node; leave out --bootstrap and --join")
            }
            if try text("node.pem") != nil, try !trusts(bundle) {
                throw Failure(.refused, "the node of this machine has another authority; use --context instead")
            }
            try write(bundle, keysFor: nil, replacing: replacing)
            try addLists(of: bundle)
            return nil
        }
        guard let service else { throw Failure(.refused, "there is no user raft; install the package first") }
        var variables = EnvironmentFile(try text("raft.env") ?? "")
        let isSame = ["RAFT_ID", "RAFT_CLUSTER"].allSatisfy { variables[$0] == settings[$0] }
        if let id = variables["RAFT_ID"], !isSame, !replacing {
            throw Failure(
                .refused,
                "\(file("raft.env")) is for node \(id) of cluster \(variables["RAFT_CLUSTER"] ?? "?"); use that node's bundle, or add --replace"
            )
        }
        // Certificates may have been renewed since, and settings corrected.
        let isKept =
            try isSame && !replacing && trusts(bundle) && BundleFile.nodeFiles.allSatisfy { try text($0) != nil }
        let before = variables
        let notes = isKept ? [] : adopt(settings, into: &variables)
        let first = try start.map { try Self.variables(for: $0, bundle) }
        let process = try ServePlan(
            bundle.kind, SettingValues(names: variables.names) { [variables] in first?[$0] ?? variables[$0] }
        ).process
        let (node, data) = (process.node, process.directory)
        let hasData = try hasData(node, in: data, isHost: bundle.kind == .host)
        let mark = root + StartedMark(beside: data, cluster: node.cluster, node: node.id).path
        if start == .bootstrap, !hasData, access(mark, F_OK) == 0 {
            throw Failure(
                .refused,
                "\(data) is empty, but \(mark) says that it had data; mount its disk. If the data is lost, \(bundle.kind != .host ? "remove the member and " : "")use --join. Only to begin a new cluster, remove that file"
            )
        }
        let paths = try ServicePath.all(of: bundle.kind) { variables[$0] }
        for path in paths {
            // A path that is in use must not hold up new certificates or revocations.
            let isNew = variables[path.variable] != before[path.variable]
            if isNew { try path.checkSandbox(under: root) }
            if isNew || (start != nil && !hasData) { try path.checkIsWritable(by: service, under: root) }
        }

        // A running node loads a new authority at once, but reads its first rules only when it starts.
        let isRunning = access(root + ServiceSandbox.runtimeFolder, F_OK) == 0
        if isRunning, before["RAFT_IDENTITIES"] == nil, variables["RAFT_IDENTITIES"] != nil, try !trusts(bundle) {
            throw Failure(
                .refused,
                "the bundle brings another CA file and the first identities file, without which a new authority could issue administrators; run `systemctl stop raft`, install it again, and start the node"
            )
        }

        let unitBefore = try PlainFile.optionalText(root + ServiceUnit.path)
        if !isKept {
            try write(bundle, keysFor: service, replacing: replacing)
            try PlainFile.replace(file("raft.env"), with: variables.text, mode: 0o640)
        }
        try addLists(of: bundle)
        if let program = bundle.program { try installUnit(of: program, for: service, replacing: replacing) }
        let hasNewUnit = try PlainFile.optionalText(root + ServiceUnit.path) != unitBefore
        for path in paths { try path.makeFolder(for: service, under: root) }
        // With RAFT_REJOIN, the mark would stop the start.
        if start == .join, !hasData { unlink(mark) }
        if let first {
            try PlainFile.replace(firstStart, with: first.text, mode: 0o644)
        } else if unlink(firstStart) != 0, errno != ENOENT {
            // A failed first start leaves the file. With it, the node would begin empty instead of waiting for its data.
            throw Failure.system("remove", firstStart)
        }
        return Node(
            title: "node \(node.id) of cluster \(node.cluster)", hasData: hasData, isKept: isKept,
            hasNewSettings: hasNewUnit || (before.names + variables.names).contains { before[$0] != variables[$0] },
            notes: notes)
    }

    /// Sets the bundle's variables, and removes those of an earlier bundle. Returns the notes of ``Node``.
    private func adopt(_ settings: [String: String], into variables: inout EnvironmentFile) -> [String] {
        // The data stays where it is.
        let dropped = variables.bundled.filter { $0 != "RAFT_DATA" }
        let used = variables["RAFT_DATA"].flatMap { access(root + $0 + "/identity", F_OK) == 0 ? $0 : nil }
        for name in Set(BundlePlan.ownVariables + dropped + settings.keys).sorted() { variables[name] = settings[name] }
        if let used { variables["RAFT_DATA"] = used }
        if variables["RAFT_DATA"] == nil { variables["RAFT_DATA"] = Self.data }
        variables.bundled = settings.keys.sorted()
        var notes: [String] = []
        if let listen = settings["RAFT_PEER_LISTEN"], settings["RAFT_ADVERTISE"]?.hasSuffix("+" + listen) == true,
            lacksAddress(String(listen.prefix { $0 != ":" }))
        {
            let everywhere = BundlePlan.Machine.everywhere(listen)
            variables["RAFT_PEER_LISTEN"] = everywhere
            notes.append("\(listen) is not on this machine, as behind NAT, so members are accepted at \(everywhere)")
        }
        let own = variables.names.filter { settings[$0] == nil && $0 != "RAFT_DATA" }
        if !own.isEmpty {
            notes.append("\(file("raft.env")) keeps variables that the bundle lacks: \(own.joined(separator: ", "))")
        }
        return notes
    }

    /// Whether this is an IPv4 address at which the machine cannot listen.
    static func lacks(address text: String) -> Bool {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        guard inet_pton(AF_INET, text, &address.sin_addr) == 1, case let socket = raft_socket(AF_INET), socket >= 0
        else { return false }
        defer { close(socket) }
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(socket, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) != 0 && errno == EADDRNOTAVAIL
            }
        }
    }

    /// An operator's changes to the unit stay, unless it is replaced.
    private func installUnit(of program: String, for service: FileOwner, replacing: Bool) throws {
        // A restore writes there before the first start.
        if mkdir(root + "/var/lib/raft", 0o750) == 0 { try service.take(root + "/var/lib/raft") }
        let path = root + ServiceUnit.path
        guard replacing || access(path, F_OK) != 0 else { return }
        try? FileManager.default.createDirectory(
            at: URL(fileURLWithPath: path).deletingLastPathComponent(), withIntermediateDirectories: true)
        try PlainFile.replace(path, with: ServiceUnit.text(program: program), mode: 0o644)
    }

    private static func variables(for start: FirstStart, _ bundle: BundleFile) throws(Failure) -> EnvironmentFile {
        guard start == .join || bundle.members != nil else {
            throw Failure(.usage, "this bundle is not for an initial member; use --join")
        }
        var variables = EnvironmentFile(start == .join ? "RAFT_JOIN=1" : "RAFT_BOOTSTRAP=1")
        variables["RAFT_MEMBERS"] = start == .join ? bundle.hosts : bundle.members
        return variables
    }

    private func hasData(_ node: Configuration, in data: String, isHost: Bool) throws -> Bool {
        let problem: String
        switch try DataDirectory.contents(of: root + data) {
        case .empty: return false
        case .ours(let identity):
            if identity.node == node.id,
                identity.cluster == (isHost ? SharedLog.identity(of: node.cluster) : node.cluster)
            {
                return true
            }
            problem = "it belongs to node \(identity.node) of cluster \(identity.cluster)"
        case .foreign(let reason): problem = reason
        }
        throw Failure(
            .refused, "node \(node.id) cannot use \(data): \(problem). Move it away, or use another bundle")
    }

    private func trusts(_ bundle: BundleFile, in name: String = "ca.pem") throws(Failure) -> Bool {
        try text(name)?.contains(bundle.trust(in: name).authorities) == true
    }

    /// Lists only revoke, so they are added even to files that are kept.
    private func addLists(of bundle: BundleFile) throws(Failure) {
        for name in BundleFile.trustFiles {
            guard case let lists = bundle.trust(in: name).lists, !lists.isEmpty, let old = try text(name),
                !old.contains(lists)
            else { continue }
            try PlainFile.replace(file(name), with: old + "\n" + lists, mode: 0o644)
        }
    }

    /// The text of a file in the bundle, with the installed revocations that a stale bundle lacks.
    private func contents(of name: String, in bundle: BundleFile) throws(Failure) -> String {
        let new = bundle.files[name] ?? ""
        guard BundleFile.trustFiles.contains(name), let old = try text(name) else { return new }
        let signers = [new, bundle.files["node.pem"], bundle.files["member.pem"]].compactMap(\.self)
        let all = OfflineRevocations(lists: old + "\n" + new, authorities: signers).neededLists
        let own = OfflineRevocations(lists: new, authorities: signers).neededLists
        return all == own ? new : new + "\n" + all
    }

    /// Refuses to install a certificate that the lists in the bundle, or the installed ones, revoke.
    private func checkRevocations(of bundle: BundleFile, replacing: Bool) throws(Failure) {
        var trust = ""
        for name in BundleFile.trustFiles { trust += try contents(of: name, in: bundle) + "\n" }
        for name in BundleFile.certificateFiles {
            guard let certificate = bundle.files[name] else { continue }
            // Such an installation only adds the lists.
            if !replacing, try text(name) == certificate { continue }
            guard OfflineRevocations(lists: trust, authorities: [trust, certificate]).revokes(certificate) else {
                continue
            }
            throw Failure(
                .refused,
                "the bundle's \(name) is revoked; run `raft bundle update --renew`, and install the new bundle")
        }
    }

    private func write(_ bundle: BundleFile, keysFor owner: FileOwner?, replacing: Bool) throws {
        try checkRevocations(of: bundle, replacing: replacing)
        // Further authorities go only with --replace. On the machine of a node, only its own bundle removes them.
        let removes = try replacing && (bundle.settings != nil || text("node.pem") == nil)
        let names = try bundle.names.filter {
            try removes || !BundleFile.trustFiles.contains($0) || !trusts(bundle, in: $0)
        }
        for name in names where !replacing {
            guard let old = try text(name), old != bundle.files[name] else { continue }
            throw Failure(.refused, "\(file(name)) differs from the bundle's; add --replace to overwrite it")
        }
        if mkdir(file(""), 0o755) == 0 { chmod(file(""), 0o755) }
        for name in names {
            let isKey = name.hasSuffix("-key.pem")
            try PlainFile.replace(
                file(name), with: contents(of: name, in: bundle), mode: isKey ? 0o600 : 0o644,
                owner: isKey ? owner : nil)
        }
    }
}
