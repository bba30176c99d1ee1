internal import ArgumentParser
internal import Raft
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

struct Auth: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Manage permissions: which clients may read and write which keys.",
        discussion: """
            A user is the NAME in a client's identity, raft://CLUSTER/ROLE/NAME. From its first grant on, a user may do \
            only what its rules allow. Other clients may use every key until you enable permissions. These \
            commands need the context's admin certificate.

              raft auth grant shop /shop/ write
              raft auth grant shop /shop/prices/ read
              raft auth enable
            """,
        subcommands: [
            AuthList.self, AuthGrant.self, AuthRevoke.self, AuthRemove.self, AuthEnable.self, AuthDisable.self,
            AuthLimit.self, AuthUsage.self,
        ])
}

extension ClientOptions {
    /// Changes the permissions, prints what was done, and returns the rules after that.
    @discardableResult
    func make(_ change: AccessChange) async throws -> AccessRules {
        let rules = try await withClient(.admin) { client, _ in
            do throws(RaftClientError) { try await client.changeAccess(change) } catch {
                guard case .removePrefix(let user, _) = change, error.reason == .node(.invalidConfiguration),
                    (try? await client.accessRules())?.users[user] != nil
                else { throw error }
                let advice = "If \(user) has them through a role, grant it `none`, or use `etcdctl user revoke-role`"
                throw Failure(.refused, "\(error.message). \(advice)")
            }
            do throws(RaftClientError) { return try await client.accessRules() } catch {
                throw Failure(.unwritten, "the change was made, but the rules cannot be read: \(error.message)")
            }
        }
        let text = output == .json ? AuthList.json(rules).text : "done: \(change)"
        try Console.out(text + "\n", orExitWith: .unwritten)
        return rules
    }
}

struct AuthGrant: AsyncParsableCommand, TakesBytes {
    enum Access: String, ExpressibleByArgument, CaseIterable {
        case read, write
        case denied = "none"
    }
    static let configuration = CommandConfiguration(
        commandName: "grant",
        abstract: "Set what a user may do with the keys that have a prefix.",
        discussion: """
            Of a user's prefixes, the longest that a key has decides. So `none` and `read` can make exceptions within a prefix \
            that the user may write. From now on the user may do only what its rules allow, and its other watches end. \
            After `raft auth disable`, all rules wait for `raft auth enable`.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The name in the client's identity.") var user: String
    @Argument(help: "The prefix; \"\" for all keys. End it with a separator: /shop also covers /shopping.") var prefix:
        String
    @Argument(help: "read, write (which includes read) or none.") var access: Access
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let access: KeyAccess = access == .write ? .readWrite : access == .read ? .read : .denied
        let rules = try await options.make(.confine(user: user, ByteText.bytes(ofArgument: prefix), access))
        if let star = prefix.firstIndex(of: "*") {
            Console.error(
                "warning: * is an ordinary character, so this rule covers only keys that contain it. For all keys that begin with \"\(prefix[..<star])\", grant that prefix, and revoke this one"
            )
        }
        if !rules.applies(to: user) {
            Console.error("the rules do not apply yet; run `raft auth enable` when they are complete")
        }
    }
}

struct AuthRevoke: AsyncParsableCommand, TakesBytes {
    static let configuration = CommandConfiguration(
        commandName: "revoke", abstract: "Remove a user's rule for a prefix.",
        discussion: """
            What a user has through a role is no rule of its own. Override that with `raft auth grant USER PREFIX none`, or \
            take the role away with `etcdctl user revoke-role`.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The name in the client's identity.") var user: String
    @Argument(help: "The prefix, exactly as it was granted.") var prefix: String
    @OptionGroup var options: ClientOptions

    func run() async throws { try await options.make(.removePrefix(user: user, ByteText.bytes(ofArgument: prefix))) }
}

struct AuthRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a user with all its rules and roles.",
        discussion: """
            If its rules applied, the user can do nothing from now on.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The name in the client's identity.") var user: String
    @OptionGroup var options: ClientOptions

    func run() async throws { try await options.make(.deleteUser(user)) }
}

struct AuthEnable: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "enable", abstract: "Enforce all rules. Clients without any can do nothing from then on.",
        discussion: Failure.exitCodeHelp)

    @OptionGroup var options: ClientOptions

    func run() async throws {
        guard try await options.make(.enforce(true)).users.isEmpty else { return }
        Console.error("there are no rules, so no client may use any key; add some with `raft auth grant`")
    }
}

struct AuthDisable: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disable", abstract: "Let every client use every key again. The rules are kept.",
        discussion: Failure.exitCodeHelp)

    @OptionGroup var options: ClientOptions

    func run() async throws { try await options.make(.enforce(false)) }
}
