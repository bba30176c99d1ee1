import Foundation
import RaftRuntime
import ServiceLifecycle

/// One node of the cluster.
@main
struct Program {
    static func main() async {
        let logger = Logger(label: "votes")
        do {
            var options = NodeOptions<Votes>()
            options.health = Settings.optional("RAFT_HEALTH")
            options.metrics = Settings.optional("RAFT_METRICS")
            let raft = try await RaftNodeService(
                id: Settings.nodeID(Settings.required("RAFT_ID")),
                directory: Settings.required("RAFT_DATA"),
                machine: Votes(),
                listen: Settings.required("RAFT_LISTEN"),
                tls: TLSFiles(
                    certificate: Settings.required("RAFT_CERT"), key: Settings.required("RAFT_KEY"),
                    ca: Settings.required("RAFT_CA")),
                members: Settings.members(),
                options: options,
                configure: { $0.zone = Settings.optional("RAFT_ZONE") })

            // Services stop in reverse order, so the node comes before those that call it.
            let group = ServiceGroup(
                services: [raft, Voting(node: raft.node, logger: logger)],
                gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
            try await group.run()
        } catch {
            // The node could not start, or had to stop. The error says why, and what to do.
            logger.critical("\(error)")
            exit(1)
        }
    }
}

/// Votes for ann every second. Your web server or worker takes this place.
struct Voting: Service {
    let node: RaftNode<Votes>
    let logger: Logger

    func run() async {
        await cancelWhenGracefulShutdown {
            while !Task.isCancelled {
                do {
                    let votes = try await node.write(.init(name: "ann"))
                    let counts = try await node.query { $0.counts }
                    logger.info("ann has \(votes) votes; a read sees \(counts)")
                } catch {
                    logger.warning("no answer: \(error)")
                }
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }
}
