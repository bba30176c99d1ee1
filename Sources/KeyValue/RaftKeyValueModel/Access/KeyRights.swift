/// The keys that one user may read and write.
///
/// A request is allowed or refused as a whole: a range is never filtered.
package struct KeyRights: Hashable, Sendable {
    package let user: String
    package var readable = KeySet()
    package var writable = KeySet()
    package var limits = UserAmounts()

    package func checkRead(_ range: KeyRange) throws(AccessDenied) {
        guard readable.contains(range) else { throw AccessDenied(user, "read \(range.shown)") }
    }

    package func checkWrite(_ range: KeyRange) throws(AccessDenied) {
        guard writable.contains(range) else { throw AccessDenied(user, "write \(range.shown)") }
    }

    /// Checks the conditions and both lists, whichever would be executed. Leases are not checked.
    package func check(_ transaction: NestedTransaction) throws(AccessDenied) {
        for condition in transaction.conditions { try checkRead(condition.range) }
        for step in [transaction.then, transaction.otherwise].joined() {
            switch step.kind {
            case .put(let put):
                try checkWrite(KeyRange(key: put.key))
                if put.returnsPrevious { try checkRead(KeyRange(key: put.key)) }
            case .delete(let range, let returnsPrevious):
                try checkWrite(range)
                if returnsPrevious { try checkRead(range) }
            case .read(let query): try checkRead(query.range)
            case .transaction(let inner): try check(inner)
            case .grant: break
            }
        }
    }
}

/// The error for a request that the rules do not allow.
package struct AccessDenied: Error, Hashable, Sendable {
    /// The beginning of every ``reason``. Sessions store refusals as text, so it must never change.
    private static let mark = "permission denied: "

    package let reason: String

    /// - Parameter action: what the user has asked for. It must tell nothing that the request does not have.
    package init(_ user: String, _ action: String) { reason = "\(Self.mark)\(user) may not \(action)" }

    /// Nil if a command was refused for another reason.
    package init?(decoding reason: String) {
        guard reason.hasPrefix(Self.mark) else { return nil }
        self.reason = reason
    }
}

extension KeyRange {
    /// The range in words, for messages. Long keys are cut.
    package var shown: String {
        if let onlyKey { return "the key \(Self.shown(onlyKey))" }
        if upTo == nil, from.isEmpty || from == [0] { return "all keys" }
        if self == KeyRange(prefix: from) { return "all keys with the prefix \(Self.shown(from))" }
        return "all keys from \(Self.shown(from))" + (upTo.map { " up to \(Self.shown($0))" } ?? " on")
    }

    private static func shown(_ key: [UInt8]) -> String {
        let characters = key.prefix(200).map { byte in
            (0x20..<0x7F).contains(byte) && byte != 0x22 && byte != 0x5C
                ? String(UnicodeScalar(byte)) : (byte < 16 ? "\\x0" : "\\x") + String(byte, radix: 16)
        }
        return "\"\(characters.joined())\(key.count > 200 ? "..." : "")\""
    }
}
