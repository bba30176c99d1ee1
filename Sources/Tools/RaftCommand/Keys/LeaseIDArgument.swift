/// Parses the id of a lease: decimal, as `raft` prints it, or hexadecimal after `0x`.
enum LeaseIDArgument {
    /// Ids that etcdctl prints have 16 hexadecimal digits and no `0x`. As decimal numbers they could name other leases, so
    /// leading zeros are refused.
    static func id(_ text: String) throws(ArgumentProblem) -> UInt64 {
        if text.hasPrefix("0x"), let id = UInt64(text.dropFirst(2), radix: 16) { return id }
        if text == "0" || !text.hasPrefix("0"), let id = UInt64(text) { return id }
        let hint =
            text.utf8.count == 16 && UInt64(text, radix: 16) != nil ? "; write 0x\(text) if etcdctl printed it" : ""
        throw ArgumentProblem("\"\(text)\" is not a lease id\(hint)")
    }
}
