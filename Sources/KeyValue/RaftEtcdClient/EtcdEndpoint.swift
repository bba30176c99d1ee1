package import RaftTransport

/// The address of an etcd member, as `etcdctl --endpoints` takes it.
package struct EtcdEndpoint: Hashable, Sendable, CustomStringConvertible {
    /// `host:port`.
    package let address: String
    package let isEncrypted: Bool

    /// - Parameters:
    ///   - text: `https://host:port`, `http://host:port` or `host:port`.
    ///   - isEncrypted: whether an address without `http://` or `https://` uses TLS.
    /// - Throws: an ``RPCStatus`` with ``RPCStatus/Code/invalidArgument`` that says what to write.
    package init(_ text: String, isEncrypted: Bool) throws(RPCStatus) {
        func refusal(_ reason: String) -> RPCStatus {
            RPCStatus(.invalidArgument, "\"\(text)\" \(reason); write https://a.example:2379 or http://a.example:2379")
        }
        var rest = text[...]
        switch rest.firstRange(of: "://").map({ rest[..<$0.lowerBound] }) {
        case nil: self.isEncrypted = isEncrypted
        case "http": self.isEncrypted = false
        case "https": self.isEncrypted = true
        case let scheme?: throw refusal("begins with \(scheme)://, which is not supported")
        }
        if let scheme = rest.firstRange(of: "://") { rest = rest[scheme.upperBound...] }
        if rest.last == "/" { rest = rest.dropLast() }
        guard !rest.isEmpty, !rest.contains(where: { $0 == "/" || $0.isWhitespace }) else {
            throw refusal("is not the address of an etcd member")
        }
        let hasPort = rest.lastIndex(of: ":").map { UInt16(rest[rest.index(after: $0)...]) != nil } ?? false
        guard hasPort, !rest.hasPrefix(":") else { throw refusal("has no host or no port") }
        address = String(rest)
    }

    package var description: String { address }
}
