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
        let authority = try AuthorityFolder.create(
            name: String("\(plan.cluster) authority".prefix(64)), days: max(days, 3650),
            certificate: draft.file("ca.pem"), key: draft.file("ca-key.pem"))
        for (role, name) in [(Role.client, "app"), (.admin, "ops"), (.metrics, "prometheus")] {
            let pair = draft.pair("\(role)-\(name)")
            try authority.issue(
                Principal(cluster: plan.cluster, role: role, name: name), days: days, certificate: pair.certificate,
                key: pair.key)
        }
        for machine in plan.machines { try draft.begin(machine, of: plan, members: plan.members, days: days) }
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
            try begin(machine, of: plan, members: nil, days: days)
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
            let paths = [name + ".bundle", "peer-\(machine.id)-key.pem", "member-\(machine.id)-key.pem"].map(file)
            for path in paths where unlink(path) != 0 && errno != ENOENT {
                throw Failure.system("remove", path)
            }
            try changeBundles(of: plan) { if $0.hosts != nil { $0.hosts = plan.members } }
            return (machine, plan.program != nil)
        }
    }

    /// Writes every bundle again from the files in the folder.
    ///
    /// - Parameters:
    ///   - days: the validity of new certificates for all machines and the operator; nil to keep the present ones.
    ///   - warn: is told at once, because a later step may fail.
    /// - Returns: each machine, and when its first certificate expires.
    func update(settings: [String], renewingFor days: Int?, warn: (String) -> Void = { Console.error($0) }) throws
        -> [(machine: BundlePlan.Machine, end: Int64)]
    {
        try changing { plan, context in
            try plan.set(settings)
            noteMoves(&plan, &context)
            let own = try plan.machines.map { try pairs(of: $0, plan) }
            if let days {
                for (machine, pairs) in zip(plan.machines, own) {
                    for pair in pairs { try renew(pair, of: machine, days: days, warn: warn) }
                }
                for name in ["admin-ops", "client-app", "metrics-prometheus"] {
                    try renew(pair(name), of: nil, days: days, warn: warn)
                }
                plan.noteRenewal()
            }
            for machine in plan.machines where machine.formerHosts ?? machine.hosts != machine.hosts {
                warn("the certificate of machine \(machine.name) is for its earlier address; --renew replaces it")
            }
            for (machine, pairs) in zip(plan.machines, own) {
                for pair in pairs.dropFirst() where !pair.exists {
                    try pair.write(pair.issue(for: machine, of: plan, days: days ?? 365))
                }
            }
            for (machine, pairs) in zip(plan.machines, own) {
                let earlier: BundleFile? = try? read(machine.name + ".bundle")
                for (pair, name) in zip(pairs, ["node.pem", "member.pem"]) {
                    try check(pair, cluster: plan.cluster, replacing: earlier?.files[name])
                }
            }
            for name in ["admin-ops", "client-app"] { try check(pair(name), cluster: plan.cluster) }
            return try zip(plan.machines, own).map { machine, pairs in
                let earlier: BundleFile? = try? read(machine.name + ".bundle")
                let bundle = try bundle(
                    for: machine, of: plan, members: earlier?.members.map(plan.withCurrentAddresses),
                    pairs.map { try $0.read() })
                try write(bundle, to: machine.name + ".bundle")
                return (machine, try pairs.map { try CertificateInfo.inspect($0.certificate).notAfter }.min() ?? 0)
            }
        }
    }

    /// Finds the addresses that were changed in `cluster.json` since the bundles were written.
    private func noteMoves(_ plan: inout BundlePlan, _ context: inout ClusterContext) {
        var newEndpoints: [String: String] = [:]
        for (place, machine) in plan.machines.enumerated() {
            let bundle: BundleFile? = try? read(machine.name + ".bundle")
            guard let address = bundle?.settings?["RAFT_ADVERTISE"], address != machine.address else { continue }
            let former = plan.noteMove(ofMachineAt: place, from: address)
            newEndpoints[former] = machine.endpoint
        }
        // The operator may have added the new address already.
        var seen: Set<String> = []
        context.endpoints = context.endpoints.map { newEndpoints[$0] ?? $0 }.filter { seen.insert($0).inserted }
    }

    private func renew(_ pair: Pair, of machine: BundlePlan.Machine?, days: Int, warn: (String) -> Void) throws {
        guard pair.exists else { return }
        // Names that the operator has added stay.
        let old = try CertificateInfo.inspect(pair.certificate)
        let kept = Set(old.dns + old.ips).subtracting(machine?.formerHosts ?? [])
        let hosts = kept.union(machine?.hosts ?? []).sorted()
        let folder = try AuthorityFolder(certificate: pair.ca, key: pair.caKey)
        let rotated = try folder.rotate(certificate: pair.certificate, key: pair.key, days: days, hosts: hosts)
        if let warning = rotated.warning { warn(warning) }
    }

    /// Puts the revocation lists into every bundle, and changes nothing else there.
    func addLists() throws {
        try changing { plan, _ in
            let lists = try lists()
            try changeBundles(of: plan) { $0.setLists(lists) }
        }
    }

    private func changeBundles(of plan: BundlePlan, _ change: (inout BundleFile) -> Void) throws {
        for name in plan.machines.map({ $0.name + ".bundle" }) where access(file(name), F_OK) == 0 {
            var bundle: BundleFile = try read(name)
            change(&bundle)
            try write(bundle, to: name)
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

    /// Issues the first certificates of a machine, and writes its bundle.
    private func begin(_ machine: BundlePlan.Machine, of plan: BundlePlan, members: String?, days: Int) throws {
        let pairs = try pairs(of: machine, plan)
        if pairs[0].exists, access(file(machine.name + ".bundle"), F_OK) != 0 {
            throw Failure(
                .refused, "\(pairs[0].certificate) exists, so node \(machine.id) may too; choose another id with --id")
        }
        // The members' authority may be elsewhere, and have issued its pair already.
        let texts = try pairs.enumerated().map { place, pair in
            try place > 0 && pair.exists ? pair.read() : pair.issue(for: machine, of: plan, days: days)
        }
        try write(bundle(for: machine, of: plan, members: members, texts), to: machine.name + ".bundle")
        for (pair, text) in zip(pairs, texts) { try pair.write(text) }
    }

    private func write(_ context: ClusterContext) throws {
        try write(context, to: "context.json")
        var bundle = BundleFile(files: context.identities == BundleFile.identities ? try rules(context.cluster) : [:])
        for name in BundleFile.operatorFiles { bundle.files[name] = try PlainFile.text(file(name)) }
        bundle.setLists(try lists())
        try write(bundle, to: "operator.bundle")
    }

    private func write(_ value: some Encodable, to name: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        try PlainFile.replace(
            file(name), with: String(decoding: encoder.encode(value), as: UTF8.self) + "\n", mode: 0o600)
    }

    private func read<Value: Decodable>(_ name: String) throws(Failure) -> Value {
        let bytes = try PlainFile.bytes(file(name))
        do { return try JSONFile.decode(Value.self, from: bytes) } catch {
            throw Failure(.refused, "\(file(name)) is not as `raft bundle create` wrote it: \(error.reason)")
        }
    }
}
