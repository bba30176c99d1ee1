extension CopyStatus {
    /// Says that acknowledged writes are on fewer disks than usual, and why; nil if they are not.
    var warning: String? {
        guard isReduced else { return nil }
        let disks = holders.count == 1 ? "one disk" : "\(holders.count) disks"
        var parts = [
            holders.isEmpty
                ? "no voter is known to hold every acknowledged write"
                : "acknowledged writes are on \(disks) only (\(holders.named)), instead of \(usualCount)"
        ]
        if !absent.isEmpty { parts.append("\(absent.named) \(absent.count == 1 ? "is" : "are") absent") }
        if !catchingUp.isEmpty {
            parts.append("\(catchingUp.named) \(catchingUp.count == 1 ? "is" : "are") catching up")
        }
        return parts.joined(separator: "; ")
    }

    var json: JSON {
        func list(_ ids: [NodeID]) -> JSON { .array(ids.map { .number($0.rawValue) }) }
        return .object([
            .init("reduced", .bool(isReduced)), .init("holders", list(holders)),
            .init("usualCount", .number(UInt64(usualCount))), .init("absent", list(absent)),
            .init("catchingUp", list(catchingUp)),
        ])
    }
}

extension [NodeID] {
    /// `node 1`, or `nodes 1, 2`.
    var named: String { (count == 1 ? "node " : "nodes ") + map { "\($0)" }.joined(separator: ", ") }
}
