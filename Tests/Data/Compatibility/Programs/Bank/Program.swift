import RaftActors

/// One host of a bank whose accounts are spread over 64 groups. The hosts 1 to 3 found them; others can get them by
/// `raft group move`. It needs `ca.pem`, `peer-NUMBER.pem` and `peer-NUMBER-key.pem`.
@main
struct Program {
    static func main() async throws {
        let arguments = Array(CommandLine.arguments.dropFirst())
        guard arguments.count >= 4, let number = UInt64(arguments[0]), (1..<UInt64(arguments.count)).contains(number)
        else {
            return print("usage: \(CommandLine.arguments[0]) NUMBER ADDRESS-OF-1 ADDRESS-OF-2 ADDRESS-OF-3 ...")
        }
        let hosts = Dictionary(uniqueKeysWithValues: (1..<arguments.count).map { (NodeID(UInt64($0)), arguments[$0]) })
        var options = HostOptions()
        options.configuration.maximumLogBytes = 1 << 20

        try await withRaftHost(
            id: NodeID(number), directory: "bank-\(number)", listen: arguments[Int(number)],
            tls: TLSFiles(certificate: "peer-\(number).pem", key: "peer-\(number)-key.pem", ca: "ca.pem"), hosts: hosts,
            options: options, machine: accounts(of:)
        ) { host in
            try await withThrowingDiscardingTaskGroup { tellers in
                for teller in 0..<Accounts.groupCount { tellers.addTask { try await serve(from: teller, at: host) } }
            }
        }
    }

    /// The state of a group before its first command.
    @Sendable static func accounts(of group: String) -> sending Accounts { Accounts() }

    /// Pays into the accounts of one group, a few times a second.
    static func serve(from first: Int, at host: RaftHost<Accounts>) async throws {
        let (logger, name) = (Logger(label: "bank"), Accounts.group(of: first))
        var isCreated = false
        while true {
            let account = first + Accounts.groupCount * Int.random(in: 0..<4)
            do {
                // Every host may do this at every start.
                if !isCreated { try await host.create(name, on: [1, 2, 3]) }
                isCreated = true
                let balance = try await host.group(name).propose(
                    .init(account: account, amount: 1), options: .init(timeout: .seconds(5), forwarding: .toLeader()))
                logger.info("account \(account) has \(balance).")
            } catch {
                // A host without a replica serves other accounts.
                if error.code != .unknownNode { logger.warning("no answer for account \(account): \(error)") }
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }
}
