import RaftNodes

@main
extension Votes: NodeProgram {
    /// Votes for ann every second. Your own work takes this place.
    static func run(on node: RaftNode<Votes>) async throws {
        let logger = Logger(label: "votes")
        while true {
            try await Task.sleep(for: .seconds(1))
            do {
                let votes = try await node.write(.init(name: "ann"))
                let counts = try await node.query { $0.counts }
                logger.info("ann has \(votes) votes; a read sees \(counts)")
            } catch {
                logger.warning("no answer: \(error)")
            }
        }
    }
}
