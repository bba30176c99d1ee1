internal import Raft

/// Describes a set so that people can compare it between members. Members of different releases must give the same text.
package enum SetDigest {
    package static func text(of names: some Collection<String>) -> String {
        guard !names.isEmpty else { return "none" }
        let digest = StableHash.fnv(names.sorted().joined(separator: "\n").utf8) >> 32
        return "\(names.count) (digest \(String(digest, radix: 16)))"
    }
}
