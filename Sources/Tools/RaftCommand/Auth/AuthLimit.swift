internal import ArgumentParser
internal import RaftKeyValueModel

struct AuthLimit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "limit", abstract: "Limit what one user may take of the cluster.",
        discussion: """
            Limits apply while the user's rules do. Those that you do not name stay; `none` removes one. A limit below \
            the current use deletes no keys and ends no leases or watches. `raft auth usage` shows use and limits.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The name in the client's identity.") var user: String
    @Option(
        help: ArgumentHelp(
            "The size of all keys that the user may write at which its puts are refused, such as 512MiB.",
            valueName: "size"))
    var bytes: String?
    @Option(help: ArgumentHelp("The most leases.", valueName: "n")) var leases: String?
    @Option(help: ArgumentHelp("The most watches at each node.", valueName: "n")) var watches: String?
    @Option(help: ArgumentHelp("The most sessions. Another one ends the user's longest silent one.", valueName: "n"))
    var sessions: String?
    @OptionGroup var options: ClientOptions

    func limits() throws -> UserAmounts {
        var limits = UserAmounts()
        let texts: [(UserResource, String?)] = [
            (.bytes, bytes), (.leases, leases), (.watches, watches), (.sessions, sessions),
        ]
        for case (let resource, let text?) in texts { limits[resource] = try Self.amount(text, of: resource) }
        guard !limits.isEmpty else { throw ValidationError("name a limit: --bytes, --leases, --watches or --sessions") }
        return limits
    }

    private static func amount(_ text: String, of resource: UserResource) throws -> UInt64 {
        if text == "none" { return 0 }
        let digits = text.prefix(while: \.isNumber)
        let shifts =
            resource == .bytes ? ["": 0, "KiB": 10, "Ki": 10, "MiB": 20, "Mi": 20, "GiB": 30, "Gi": 30] : ["": 0]
        let most: UInt64 = resource == .bytes ? 1 << 40 : 1_000_000_000
        guard let shift = shifts[String(text.dropFirst(digits.count))], let number = UInt64(digits),
            (1...most >> shift).contains(number)
        else {
            let range = resource == .bytes ? "1 to 1024GiB, in bytes or with KiB, MiB or GiB" : "1 to \(most)"
            throw ValidationError("--\(resource.name) \"\(text)\": must be \(range), or `none` for no limit")
        }
        return number << shift
    }

    func validate() throws { _ = try limits() }

    func run() async throws {
        guard try await !options.make(.setLimits(user: user, limits())).applies(to: user) else { return }
        Console.error("limits do not apply yet; run `raft auth enable` when the rules are complete")
    }
}
