struct MemberMove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "move",
        abstract: "Change the address of a member.",
        discussion: """
            Once the change is committed, the other members use the new address; they also try the old one until the member \
            answers at the new one. Restart the node with the new address before this command, or soon after. If all members \
            have new addresses, there is no leader to ask: start each node with `raft serve --members` and the new addresses.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The member's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
    @Argument(
        help:
            "The new address at which the other members reach it: host:port. With --peer-listen, that for clients, a +, and that for members."
    ) var address: String
    @OptionGroup var options: MemberChangeOptions

    func run() async throws {
        try MembersArgument.checkMemberAddress(address, "address")
        try await options.make(.changeAddress(node.id, to: address))
        let endpoint = MemberAddress(address).client
        let answer = try await options.client.withAdmin(saysWaiting: false) {
            client, _ -> Result<MemberStatus, RaftClientError> in
            do throws(RaftClientError) {
                return .success(try await client.status(of: endpoint, timeout: .seconds(1)))
            } catch {
                return .failure(error)
            }
        }
        if let warning = Self.warning(node.id, answer, at: endpoint) { Console.error(warning) }
    }

    /// Says that another node or none answers at the new address. The members find theirs at the old one meanwhile, so a
    /// typing error could stay unnoticed until a member that does not know the old address becomes leader.
    static func warning(
        _ node: NodeID, _ answer: Result<MemberStatus, RaftClientError>, at address: String
    ) -> String? {
        switch answer {
        case .success(let status) where status.id == node: nil
        case .success(let status):
            "the change is made, but node \(status.id) answers at \(address), not node \(node); correct the address with `raft member move`"
        case .failure(let error):
            "the change is made, but node \(node) does not answer at its new address yet: \(error.message). Start it there, or correct the address with `raft member move`"
        }
    }
}
