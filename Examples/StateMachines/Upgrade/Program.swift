import Foundation
import RaftNodes

/// Both versions of docs/library/change-your-program.md. With the certificates of `raft dev`, or those in `CERTIFICATES`:
///
///     UpgradeExample node 1 data-1 VERSION     and so on for 2 and 3
///     UpgradeExample replay DIRECTORY          tries version 2 on a stopped node's data
///     UpgradeExample buy                       a client of version 1, until it is ended
///     UpgradeExample reserve ORDER
@main
struct Program {
    static let environment = ProcessInfo.processInfo.environment
    static let folder = environment["CERTIFICATES"] ?? "raft-dev/certificates"
    static let firstPort = environment["PORT"].flatMap { UInt64($0) } ?? 7101
    static let usage = RaftError(
        .invalidConfiguration, "usage: node 1|2|3 DIRECTORY 1|2 | replay DIRECTORY | buy | reserve ORDER")

    static func address(_ id: UInt64) -> String { "127.0.0.1:\(firstPort + id - 1)" }

    static func tls(_ name: String) -> TLSFiles {
        TLSFiles(certificate: "\(folder)/\(name).pem", key: "\(folder)/\(name)-key.pem", ca: "\(folder)/ca.pem")
    }

    static func say(_ line: String) throws { try FileHandle.standardOutput.write(contentsOf: Data("\(line)\n".utf8)) }

    static func main() async {
        let words = Array(CommandLine.arguments.dropFirst())
        do {
            switch (words.first, words.count) {
            case ("node", 4) where words[3] == "1": try await serve(FirstShop(), version: 1, words[1], in: words[2])
            case ("node", 4) where words[3] == "2": try await serve(Shop(), version: 2, words[1], in: words[2])
            case ("replay", 2):
                let replay = try replayRaftDirectory(
                    words[1], configure: { $0.applicationVersion = 2 }, machine: { Shop() })
                try say("\(replay.state), compared at \(replay.comparedEntry?.description ?? "no entry")")
            case ("buy", 1): try await call(FirstShop.self, buy)
            case ("reserve", 2): try await call(Shop.self) { try await $0.write(.reserve(words[1])) }
            default: throw usage
            }
        } catch {
            try? say("\(error)")
            exit(1)
        }
    }

    static func serve<Release: ReplicatedApplication & Sendable>(
        _ shop: Release, version: UInt32, _ id: String, in directory: String
    ) async throws {
        guard let id = UInt64(id), (1...3).contains(id) else { throw usage }
        var options = NodeOptions<Release>()
        options.clients.allowCommands()
        func configure(_ configuration: inout Configuration) { configuration.applicationVersion = version }
        try await withRaftNode(
            id: NodeID(id), directory: directory, machine: shop, listen: address(id), tls: tls("node-\(id)"),
            members: [1: address(1), 2: address(2), 3: address(3)], options: options,
            configure: configure
        ) { node in
            async let _ = node.performEffects { effect, id in try say("effect \(id): \(effect)") }
            for try await state in node.state.changes(of: { "\(copy $0)" }) { try say("state \(state.value)") }
        }
    }

    static func call<Release: ReplicatedApplication>(
        _ release: Release.Type, _ body: @Sendable (ClusterClient<Release>) async throws -> Void
    ) async throws {
        try await withClusterClient(release, endpoints: (1...3).map(address), tls: tls("client"), body)
    }

    static func buy(_ shop: ClusterClient<FirstShop>) async throws {
        for order in 1... {
            try say("bought \(order) as \(try await shop.write(.buy("\(order)"), timeout: .seconds(120)))")
            try await Task.sleep(for: .milliseconds(10))
        }
    }
}
