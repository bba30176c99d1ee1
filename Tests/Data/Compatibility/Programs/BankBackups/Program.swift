import RaftActors

/// A host of the program `Bank` that takes no deposits, and makes backups in the folder `backups`. `Bank` is older than those.
@main
struct Program {
    static func main() async throws {
        let arguments = Array(CommandLine.arguments.dropFirst())
        guard let number = arguments.first.flatMap({ UInt64($0) }), (1..<UInt64(arguments.count)).contains(number)
        else { return print("usage: \(CommandLine.arguments[0]) NUMBER ADDRESS-OF-1 ADDRESS-OF-2 ADDRESS-OF-3 ...") }
        let hosts = Dictionary(uniqueKeysWithValues: (1..<arguments.count).map { (NodeID(UInt64($0)), arguments[$0]) })
        var options = HostOptions()
        options.configuration.maximumLogBytes = 1 << 20
        options.backup = BackupSettings(directory: "backups", interval: .seconds(4))

        try await withRaftHost(
            id: NodeID(number), directory: "bank-\(number)", listen: arguments[Int(number)],
            tls: TLSFiles(certificate: "peer-\(number).pem", key: "peer-\(number)-key.pem", ca: "ca.pem"), hosts: hosts,
            options: options, machine: accounts(of:)
        ) { _ in
            while true { try await Task.sleep(for: .seconds(3600)) }
        }
    }

    @Sendable static func accounts(of group: String) -> sending Accounts { Accounts() }
}
