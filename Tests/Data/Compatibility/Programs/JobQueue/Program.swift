import Foundation
import RaftNodes

/// With the certificates of `raft dev`, or those in the folder `CERTIFICATES`:
///
///     JobQueueExample node 1 data-1          and so on for 2 and 3; a later member also gets `join`
///     JobQueueExample add 5 wash iron        two jobs that are due in five seconds
///     JobQueueExample work
@main
struct Program {
    static let environment = ProcessInfo.processInfo.environment
    static let folder = environment["CERTIFICATES"] ?? "raft-dev/certificates"
    static let firstPort = environment["PORT"].flatMap { UInt64($0) } ?? 7101

    static func address(_ id: UInt64) -> String { "127.0.0.1:\(firstPort + id - 1)" }

    static func tls(_ name: String) -> TLSFiles {
        TLSFiles(certificate: "\(folder)/\(name).pem", key: "\(folder)/\(name)-key.pem", ca: "\(folder)/ca.pem")
    }

    static func say(_ line: String) throws { try FileHandle.standardOutput.write(contentsOf: Data("\(line)\n".utf8)) }

    static func main() async {
        let words = Array(CommandLine.arguments.dropFirst())
        do {
            switch (words.first, words.dropFirst().first.flatMap { UInt64($0) }) {
            case ("node", let id?) where words.count > 2: try await serve(id, in: words[2], joins: words.last == "join")
            case ("add", let seconds?): try await call { try await add(words.dropFirst(2), in: seconds, $0) }
            case ("work", nil): try await call(work)
            default:
                throw RaftError(.invalidConfiguration, "usage: node ID DIRECTORY [join] | add SECONDS TEXT… | work")
            }
        } catch {
            try? say("\(error)")
            exit(1)
        }
    }

    static func serve(_ id: UInt64, in directory: String, joins: Bool) async throws {
        var options = NodeOptions<Jobs>()
        options.clients.allowCommands()
        options.clients.allow(Jobs.HasWork.self)
        try await withRaftNode(
            id: NodeID(id), directory: directory, machine: Jobs(), listen: address(id), tls: tls("node-\(id)"),
            members: joins ? .join : [1: address(1), 2: address(2), 3: address(3)], options: options
        ) { node in
            try await node.performEffects { effect, id in
                if case .finished(let ticket) = effect { try say("notice \(id): \(ticket.text) is finished") }
            }
        }
    }

    static func call(_ body: @Sendable (ClusterClient<Jobs>) async throws -> Void) async throws {
        try await withClusterClient(Jobs.self, endpoints: (1...3).map(address), tls: tls("client"), body)
    }

    static func add(_ texts: ArraySlice<String>, in seconds: UInt64, _ queue: ClusterClient<Jobs>) async throws {
        for text in texts {
            try await queue.write(.add(text, delay: .seconds(seconds)), timeout: .seconds(60))
            try say("added \(text)")
        }
    }

    static func work(_ queue: ClusterClient<Jobs>) async throws {
        while true {
            try await queue.until(Jobs.HasWork()) { $0 }
            // After an error the job returns to the queue by itself.
            guard let ticket = try? await queue.write(.take(for: .seconds(5))) else { continue }
            try say("took \(ticket.text), attempt \(ticket.attempt)")
            if (try? await queue.write(.finish(ticket))) != nil { try say("finished \(ticket.text)") }
        }
    }
}
