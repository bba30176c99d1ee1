internal import RaftActors

/// Where one of three hosts listens and keeps its files.
struct HostPlace: Sendable {
    let id: Int
    let ports: [UInt16]
    let certificates: String
    let data: String

    var node: NodeID { NodeID(UInt64(id)) }
    var directory: String { "\(data)/\(id)" }
    var listen: String { "127.0.0.1:\(ports[id - 1])" }
    var addresses: [NodeID: String] {
        Dictionary(uniqueKeysWithValues: ports.enumerated().map { (NodeID(UInt64($0 + 1)), "127.0.0.1:\($1)") })
    }
    var tls: TLSFiles {
        TLSFiles(
            certificate: "\(certificates)/\(id).pem", key: "\(certificates)/\(id)-key.pem", ca: "\(certificates)/ca.pem"
        )
    }

    /// - Parameter firstLeads: whether the first host should lead all groups.
    func run<Machine: BenchmarkedMachine>(
        _ type: Machine.Type, firstLeads: Bool = false,
        _ body: @escaping @Sendable (RaftHost<Machine>) async throws -> Void
    ) async throws {
        var options = HostOptions()
        if firstLeads { (options.configuration.zone, options.configuration.leaderZones) = ("zone-\(id)", ["zone-1"]) }
        try await withRaftHost(
            id: node, directory: directory, listen: listen, tls: tls, hosts: addresses, options: options,
            logger: .errorsOnly,
            machine: { _ in Machine() }, body)
    }
}

extension RaftHost {
    /// Creates the groups `g0`, `g1` and so on.
    func create(_ count: Int) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for first in 0..<200 {
                group.addTask {
                    for number in stride(from: first, to: count, by: 200) {
                        try await self.create("g\(number)", on: [1, 2, 3])
                    }
                }
            }
        }
    }
}
