internal import RaftStorage

/// The machines of a cluster and their settings: the file `cluster.json` in a folder of bundles.
struct BundlePlan: Codable, Hashable {
    struct Machine: Codable, Hashable {
        var id: UInt64
        var name: String
        var address: String
        var zone: String?
        var isWitness = false
        /// The hosts of earlier addresses, which its certificates name until they are renewed.
        var formerHosts: [String]?

        /// The address for clients, and the one for members if they have their own.
        var endpoints: [String] { address.split(separator: "+").map(String.init) }
        var endpoint: String { endpoints.first ?? address }
        var hosts: [String] {
            Set(endpoints.map { String($0.dropLast(Self.port($0).count + 1).filter { $0 != "[" && $0 != "]" }) })
                .sorted()
        }
        var listeners: [String] {
            // With one port for both, only the host can tell the listeners apart.
            guard Set(endpoints.map(Self.port)).count == endpoints.count else { return endpoints }
            // Members at a private address are not to be heard on the other interfaces.
            return endpoints.enumerated().map { $0 == 1 && Self.isPrivate($1) ? $1 : Self.everywhere($1) }
        }

        /// The same port on all interfaces.
        static func everywhere(_ endpoint: String) -> String {
            "\(endpoint.hasPrefix("[") ? "[::]" : "0.0.0.0"):\(port(endpoint))"
        }

        private static func isPrivate(_ endpoint: String) -> Bool {
            let parts = endpoint.prefix { $0 != ":" }.split(separator: ".").map { UInt8($0) }
            guard parts.count == 4, !parts.contains(nil), let second = parts[1] else { return false }
            return parts[0] == 10 || parts[0] == 192 && second == 168 || parts[0] == 172 && (16...31).contains(second)
        }

        private static func port(_ endpoint: String) -> Substring { endpoint.split(separator: ":").last ?? "" }

        /// Parses `NAME=HOST[:PORT][@ZONE]`.
        init(_ text: String, id: UInt64) throws(Failure) {
            let sides = text.split(separator: "=", maxSplits: 1)
            guard sides.count == 2 else {
                throw Failure(.usage, "\"\(text)\" is not NAME=HOST[:PORT][@ZONE]; write a=10.0.0.1@paris")
            }
            self.id = id
            name = String(sides[0])
            guard name != "operator", name.utf8.count <= 64, !name.hasPrefix("."),
                name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) })
            else {
                throw Failure(
                    .usage,
                    "\"\(name)\" cannot name a machine; use up to 64 letters, digits and -_., but not \"operator\"")
            }
            let place = sides[1].split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            address = place[0].contains(":") && !place[0].hasSuffix("]") ? place[0] : place[0] + ":7001"
            zone = place.count == 2 ? place[1] : nil
            for endpoint in endpoints { try MembersArgument.checkAddress(endpoint, "machine \(name)") }
            if let fault = MemberText.fault(ofZone: zone) { throw Failure(.usage, "machine \(name): \(fault)") }
        }
    }

    /// The variables that a bundle decides.
    static let ownVariables = [
        "ID", "CLUSTER", "ADVERTISE", "ZONE", "WITNESS", "CERT", "KEY", "CA", "MEMBERS", "BOOTSTRAP", "JOIN",
    ].map { "RAFT_" + $0 }

    let cluster: String
    /// The path of a service of actors.
    let program: String?
    /// The path of the program of a state machine.
    let nodeProgram: String?
    var kind: NodeStart.Starter { program != nil ? .host : nodeProgram != nil ? .program : .server }
    private(set) var machines: [Machine] = []
    /// Further variables for every machine.
    private(set) var settings: [String: String] = [:]
    /// The highest id of a removed machine, which no other gets.
    private var lastRemovedID: UInt64?

    var members: String { machines.map { "\($0.id)=\($0.address)" }.joined(separator: ",") }

    init(
        cluster: String, machines: [String], witnesses: [String] = [], settings: [String] = [], program: String? = nil,
        nodeProgram: String? = nil
    ) throws(Failure) {
        self.cluster = cluster
        self.program = program
        self.nodeProgram = nodeProgram
        guard program == nil || nodeProgram == nil else {
            throw Failure(.usage, "--program and --node-program exclude each other; give one of them")
        }
        if let path = program ?? nodeProgram { try ServiceUnit.check(program: path) }
        try set(settings)
        for text in machines { try add(text, isWitness: witnesses.contains { text.hasPrefix($0 + "=") }) }
        for name in witnesses where !self.machines.contains(where: { $0.name == name }) {
            throw Failure(.usage, "--witness \(name): no machine has this name")
        }
        guard self.machines.contains(where: { !$0.isWitness }) else {
            throw Failure(.usage, "name at least one machine that is not a witness")
        }
        _ = try MembersArgument.parse(members)
    }

    /// Changes variables for every machine. An empty value removes one.
    mutating func set(_ changes: [String]) throws(Failure) {
        for change in changes {
            let sides = change.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard sides.count == 2, !sides[1].isEmpty || settings[sides[0]] != nil else {
                throw Failure(.usage, "--set \(change): write NAME=VALUE")
            }
            guard !Self.ownVariables.contains(sides[0]) else {
                throw Failure(.usage, "--set \(sides[0]): the bundle sets this variable; leave it out")
            }
            for path in try ServicePath.all(of: kind, in: { $0 == sides[0] ? sides[1] : nil }) {
                try path.checkSandbox()
            }
            settings[sides[0]] = sides[1].isEmpty ? nil : sides[1]
        }
        let path = program ?? nodeProgram ?? "raft"
        if let problem = SettingValues.misspelled(settings.keys, for: kind, program: path).first {
            throw Failure(.usage, "--set \(problem)")
        }
        for machine in machines { try check(machine) }
    }

    mutating func remove(_ name: String) throws(Failure) -> Machine {
        guard let place = machines.firstIndex(where: { $0.name == name }) else {
            throw Failure(
                .absent, "there is no machine \(name); there are \(machines.map(\.name).joined(separator: ", "))")
        }
        guard machines.count > 1 else { throw Failure(.refused, "\(name) is the last machine; add another one first") }
        lastRemovedID = max(lastRemovedID ?? 0, machines[place].id)
        return machines.remove(at: place)
    }

    /// Adds a machine, and checks its settings as its `serve` command will.
    ///
    /// - Parameter id: nil for the next one.
    @discardableResult
    mutating func add(_ text: String, id: UInt64? = nil, isWitness: Bool) throws(Failure) -> Machine {
        var machine = try Machine(text, id: id ?? max(machines.map(\.id).max() ?? 0, lastRemovedID ?? 0) &+ 1)
        guard program == nil || !isWitness else {
            throw Failure(.usage, "a service of actors has no witnesses; leave out --witness")
        }
        machine.isWitness = isWitness
        if let other = machines.first(where: { $0.name == machine.name || $0.id == machine.id }) {
            throw Failure(.usage, "machine \(other.name) is node \(other.id) already; choose another name and id")
        }
        try check(machine)
        machines.append(machine)
        return machine
    }

    /// Notes that the operator has changed the address of a machine, and returns its former endpoint.
    mutating func noteMove(ofMachineAt place: Int, from address: String) -> String {
        var former = machines[place]
        former.address = address
        machines[place].formerHosts = Set(former.hosts + (former.formerHosts ?? [])).sorted()
        return former.endpoint
    }

    mutating func noteRenewal() {
        for place in machines.indices { machines[place].formerHosts = nil }
    }

    /// Returns an earlier value of ``members`` with the current addresses.
    func withCurrentAddresses(_ members: String) -> String {
        members.split(separator: ",").map { member in
            machines.first { member.hasPrefix("\($0.id)=") }.map { "\($0.id)=\($0.address)" } ?? String(member)
        }.joined(separator: ",")
    }

    private func check(_ machine: Machine) throws(Failure) {
        let own = machine.endpoints.map { $0.lowercased() }
        for other in machines where other.id != machine.id {
            guard let taken = other.endpoints.first(where: { own.contains($0.lowercased()) }) else { continue }
            throw Failure(
                .usage,
                "the machines \(other.name) and \(machine.name) both have the address \(taken); choose another one, or first remove the machine that is gone with `raft bundle remove`"
            )
        }
        let variables = variables(of: machine)
        for (name, value) in variables { try EnvironmentFile.check(name, value) }
        let values = SettingValues(names: Array(variables.keys)) {
            variables[$0] ?? ($0 == "RAFT_DATA" ? Installation.data : nil)
        }
        _ = try ServePlan(kind, values)
    }

    func variables(of machine: Machine) -> [String: String] {
        var all = [
            "RAFT_ID": "\(machine.id)", "RAFT_CLUSTER": cluster, "RAFT_ADVERTISE": machine.address,
            "RAFT_CERT": "/etc/raft/node.pem", "RAFT_KEY": "/etc/raft/node-key.pem", "RAFT_CA": "/etc/raft/ca.pem",
            "RAFT_HEALTH": Installation.health,
        ]
        all.merge(zip(["RAFT_LISTEN", "RAFT_PEER_LISTEN"], machine.listeners)) { $1 }
        all.merge(settings) { $1 }
        all["RAFT_ZONE"] = machine.zone
        guard machine.isWitness else { return all }
        all["RAFT_WITNESS"] = "1"
        // A witness has nothing to back up, and must not get the keys of the backups' storage, whatever their names.
        return all.filter { name, _ in
            name.hasPrefix("RAFT_") && !["RAFT_BACKUP", "RAFT_EVERY", "RAFT_KEEP"].contains { name.hasPrefix($0) }
        }
    }
}
