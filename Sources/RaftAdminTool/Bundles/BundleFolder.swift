internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The operator's folder: a cluster's authority, certificates, context file and bundles.
struct BundleFolder {
    let path: String

    func file(_ name: String) -> String { "\(path)/\(name)" }

    var exists: Bool { access(file("cluster.json"), F_OK) == 0 }

    /// Creates the folder, whole or not at all.
    func create(_ plan: BundlePlan, days: Int) throws {
        let target = PlainFile.absolute(path)
        guard access(target, F_OK) != 0 else {
            throw Failure(
                .refused,
                "\(path) exists, and may hold a cluster's authority; name a new folder with --folder, or use `raft bundle add`"
            )
        }
        let draft = BundleFolder(path: "\(target).new-\(getpid())")
        guard mkdir(draft.path, 0o700) == 0 else { throw Failure.system("create", path) }
        defer { try? FileManager.default.removeItem(atPath: draft.path) }
        let authority = try CertificateAuthority(
            name: String("\(plan.cluster) authority".prefix(64)), validity: .seconds(max(days, 3650) * 86_400))
        try authority.write(certificate: draft.file("ca.pem"), key: draft.file("ca-key.pem"))
        for (role, name) in [(Role.client, "app"), (.admin, "ops"), (.metrics, "prometheus")] {
            try authority.issue(
                Principal(cluster: plan.cluster, role: role, name: name), validity: .seconds(days * 86_400)
            )
            .write(certificate: draft.file("\(role)-\(name).pem"), key: draft.file("\(role)-\(name)-key.pem"))
        }
        for machine in plan.machines { try draft.write(machine, of: plan, members: plan.members, days: days) }
        try draft.write(
            ClusterContext(
                cluster: plan.cluster, endpoints: plan.machines.map(\.endpoint), ca: "ca.pem",
                client: .init(certificate: "client-app.pem", key: "client-app-key.pem"),
                admin: .init(certificate: "admin-ops.pem", key: "admin-ops-key.pem")))
        try draft.write(plan, to: "cluster.json")
        try PlainFile.move(draft.path, to: target)
    }

    /// Writes the bundle of a further machine. The plan is written last, so an interrupted call can be repeated.
    func add(_ text: String, id: UInt64?, isWitness: Bool, days: Int) throws -> (
        machine: BundlePlan.Machine, isHost: Bool
    ) {
        try changing { plan, context in
            let machine = try plan.add(text, id: id, isWitness: isWitness)
            try write(machine, of: plan, members: nil, days: days)
            if !context.endpoints.contains(machine.endpoint) { context.endpoints.append(machine.endpoint) }
            return (machine, plan.program != nil)
        }
    }

    /// Removes a machine from the plan and the context, and deletes its bundle and key. Its certificate stays revocable.
    func remove(_ name: String) throws -> (machine: BundlePlan.Machine, isHost: Bool) {
        try changing { plan, context in
            let machine = try plan.remove(name)
            context.endpoints.removeAll { $0 == machine.endpoint && !plan.machines.map(\.endpoint).contains($0) }
            if context.endpoints.isEmpty { context.endpoints = plan.machines.map(\.endpoint) }
            for path in [file(name + ".bundle"), pair(of: machine).key] where unlink(path) != 0 && errno != ENOENT {
                throw Failure.system("remove", path)
            }
            try changeBundles(of: plan) { if $0.hosts != nil { $0.hosts = plan.members } }
            return (machine, plan.program != nil)
        }
    }

    /// Writes every bundle again from the files in the folder.
    ///
    /// - Parameter days: the validity of new certificates for all machines and the operator; nil to keep the present ones.
    /// - Returns: each machine, and when its certificate expires.
    func update(settings: [String], renewingFor days: Int?) throws -> [(machine: BundlePlan.Machine, end: Int64)] {
        try changing { plan, _ in
            try plan.set(settings)
            let operators = ["admin-ops", "client-app"].map {
                (certificate: file($0 + ".pem"), key: file($0 + "-key.pem"))
            }
            let pairs = plan.machines.map(pair) + operators
            if let days {
                let folder = try AuthorityFolder(certificate: file("ca.pem"), key: file("ca-key.pem"))
                for pair in pairs { _ = try folder.rotate(certificate: pair.certificate, key: pair.key, days: days) }
            }
            for pair in pairs { try check(pair) }
            return try plan.machines.map { machine in
                let (certificate, key) = pair(of: machine)
                let earlier: BundleFile? = try? read(machine.name + ".bundle")
                try write(
                    machine, of: plan, members: earlier?.members, certificate: PlainFile.text(certificate),
                    key: PlainFile.text(key))
                return (machine, try CertificateInfo.inspect(certificate).notAfter)
            }
        }
    }

    /// Puts the revocation lists into every machine's bundle, and changes nothing else there.
    func addLists() throws {
        try changing { plan, _ in
            let lists = try lists()
            try changeBundles(of: plan) { $0.trust.lists = lists }
        }
    }

    private func changeBundles(of plan: BundlePlan, _ change: (inout BundleFile) -> Void) throws {
        for name in plan.machines.map({ $0.name + ".bundle" }) where access(file(name), F_OK) == 0 {
            var bundle: BundleFile = try read(name)
            change(&bundle)
            try write(bundle, to: name)
        }
    }

    /// Refuses a pair with which its holder could not connect.
    private func check(_ pair: (certificate: String, key: String)) throws {
        let files = TLSFiles(certificate: pair.certificate, key: pair.key, ca: file("ca.pem"))
        let (info, known) = (try CertificateInfo.inspect(pair.certificate), Array(try lists().utf8))
        guard info.notAfter > TLSContext.now, try TLSContext(files, keptLists: known).status.ownRevocation == nil else {
            throw Failure(
                .refused, "\(pair.certificate) has expired or is revoked; run `raft cert rotate` on it, or add --renew")
        }
    }

    private func changing<Value>(_ body: (inout BundlePlan, inout ClusterContext) throws -> Value) throws -> Value {
        let lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard lock >= 0 else { throw Failure.system("open", path) }
        defer { close(lock) }
        // Two operators would take the same id.
        guard flock(lock, LOCK_EX) == 0 else { throw Failure.system("lock", path) }
        defer { flock(lock, LOCK_UN) }
        var plan: BundlePlan = try read("cluster.json")
        var context: ClusterContext = try read("context.json")
        let value = try body(&plan, &context)
        try write(context)
        try write(plan, to: "cluster.json")
        return value
    }

    private func pair(of machine: BundlePlan.Machine) -> (certificate: String, key: String) {
        (file("peer-\(machine.id).pem"), file("peer-\(machine.id)-key.pem"))
    }

    private func optionalText(_ name: String) throws(Failure) -> String? {
        access(file(name), F_OK) == 0 ? try PlainFile.text(file(name)) : nil
    }

    private func lists() throws(Failure) -> String {
        guard let text = try optionalText("crl.pem") else { return "" }
        // A node reads a CA file of 1 MiB at most, and adds the lists of each bundle to it.
        guard let begin = text.firstRange(of: "-----BEGIN X509 CRL-----"), text.utf8.count <= 256 << 10 else {
            throw Failure(
                .refused,
                "\(file("crl.pem")) is not PEM, or above 256 KiB; move it away, and give it to nodes with --crl")
        }
        return String(text[begin.lowerBound...])
    }

    private func write(_ machine: BundlePlan.Machine, of plan: BundlePlan, members: String?, days: Int) throws {
        let (certificate, key) = pair(of: machine)
        if access(certificate, F_OK) == 0, access(file(machine.name + ".bundle"), F_OK) != 0 {
            throw Failure(.refused, "\(certificate) exists, so node \(machine.id) may too; choose another id with --id")
        }
        let issued = try CertificateAuthority(certificate: file("ca.pem"), key: file("ca-key.pem")).issue(
            Principal(cluster: plan.cluster, role: .peer, name: "\(machine.id)"), hosts: machine.hosts,
            validity: .seconds(days * 86_400))
        try write(machine, of: plan, members: members, certificate: issued.certificate, key: issued.key)
        try PlainFile.replace(key, with: issued.key, mode: 0o600)
        try PlainFile.replace(certificate, with: issued.certificate, mode: 0o644)
    }

    private func write(
        _ machine: BundlePlan.Machine, of plan: BundlePlan, members: String?, certificate: String, key: String
    ) throws {
        var bundle = BundleFile(
            files: ["node.pem": certificate, "node-key.pem": key], settings: plan.variables(of: machine),
            members: members)
        bundle.trust = (try PlainFile.text(file("ca.pem")), try lists())
        if let rules = try optionalText(BundleFile.identities) {
            bundle.files[BundleFile.identities] = rules
            bundle.settings?["RAFT_IDENTITIES"] = "/etc/raft/" + BundleFile.identities
        }
        if let program = plan.program { (bundle.format, bundle.program, bundle.hosts) = (2, program, plan.members) }
        try write(bundle, to: machine.name + ".bundle")
    }

    private func write(_ context: ClusterContext) throws {
        try write(context, to: "context.json")
        var bundle = BundleFile(files: [:])
        for name in bundle.names { bundle.files[name] = try PlainFile.text(file(name)) }
        try write(bundle, to: "operator.bundle")
    }

    private func write(_ value: some Encodable, to name: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        try PlainFile.replace(
            file(name), with: String(decoding: encoder.encode(value), as: UTF8.self) + "\n", mode: 0o600)
    }

    private func read<Value: Decodable>(_ name: String) throws(Failure) -> Value {
        let text = try PlainFile.text(file(name))
        guard let value = try? JSONDecoder().decode(Value.self, from: Data(text.utf8)) else {
            throw Failure(.refused, "\(file(name)) is not as `raft bundle create` wrote it; correct it")
        }
        return value
    }
}
