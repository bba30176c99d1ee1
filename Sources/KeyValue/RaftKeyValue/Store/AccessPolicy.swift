internal import Raft
package import RaftKeyValueModel

/// The rules of one state, with the rights that were derived from them so far.
package final class AccessPolicy: Sendable {
    package let rules: AccessRules
    /// The rules as they are stored; empty if they were never changed.
    let bytes: [UInt8]
    let checksum: UInt32
    private let known = Locked<[String: KeyRights]>([:])

    init(_ rules: AccessRules = AccessRules()) {
        self.rules = rules
        bytes = rules.version == 0 ? [] : rules.encoded()
        checksum = bytes.withUnsafeBytes { $0.checksum() }
    }

    /// Nil if the rules do not apply to the user, so that everything is allowed.
    package func rights(of user: String) -> KeyRights? {
        guard rules.applies(to: user) else { return nil }
        guard rules.users[user] != nil else { return rules.rights(of: user) }
        if let rights = known.withLock({ $0[user] }) { return rights }
        let rights = rules.rights(of: user)
        known.withLock { $0[user] = rights }
        return rights
    }
}
