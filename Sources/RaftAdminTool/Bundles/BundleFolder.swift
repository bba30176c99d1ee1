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
        let lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard lock >= 0 else { throw Failure.system("open", path) }
        defer { close(lock) }
        // Two operators would take the same id.
        guard flock(lock, LOCK_EX) == 0 else { throw Failure.system("lock", path) }
        defer { flock(lock, LOCK_UN) }
        var plan: BundlePlan = try read("cluster.json")
        var context: ClusterContext = try read("context.json")
        let machine = try plan.add(text, id: id, isWitness: isWitness)
        try write(machine, of: plan, members: nil, days: days)
        if !context.endpoints.contains(machine.endpoint) { context.endpoints.append(machine.endpoint) }
        try write(context)
        try write(plan, to: "cluster.json")
        return (machine, plan.program != nil)
    }

    private func write(_ machine: BundlePlan.Machine, of plan: BundlePlan, members: String?, days: Int) throws {
        let (certificate, key) = (file("peer-\(machine.id).pem"), file("peer-\(machine.id)-key.pem"))
        if access(certificate, F_OK) == 0, access(file(machine.name + ".bundle"), F_OK) != 0 {
            throw Failure(.refused, "\(certificate) exists, so node \(machine.id) may too; choose another id with --id")
        }
        let issued = try CertificateAuthority(certificate: file("ca.pem"), key: file("ca-key.pem")).issue(
            Principal(cluster: plan.cluster, role: .peer, name: "\(machine.id)"), hosts: machine.hosts,
            validity: .seconds(days * 86_400))
        let files = [
            "ca.pem": try PlainFile.text(file("ca.pem")), "node.pem": issued.certificate, "node-key.pem": issued.key,
        ]
        var bundle = BundleFile(files: files, settings: plan.variables(of: machine), members: members)
        if let program = plan.program { (bundle.format, bundle.program, bundle.hosts) = (2, program, plan.members) }
        try write(bundle, to: machine.name + ".bundle")
        try PlainFile.replace(key, with: issued.key, mode: 0o600)
        try PlainFile.replace(certificate, with: issued.certificate, mode: 0o644)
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
