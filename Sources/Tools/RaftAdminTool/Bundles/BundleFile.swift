internal import RaftStorage

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// All that one machine needs, as a JSON file. It contains private keys.
struct BundleFile: Codable, Hashable {
    static let nodeFiles = ["ca.pem", "node-key.pem", "node.pem"]
    /// A node has it if the folder has.
    static let identities = "identities.txt"
    /// The members' own authority, in the folder and on a node.
    static let membersAuthority = "members.pem"
    /// The files in which revocation lists follow the authorities.
    static let trustFiles = ["ca.pem", membersAuthority]
    /// The certificates that the holder of a bundle presents.
    static let certificateFiles = ["node.pem", "member.pem", "admin-ops.pem", "client-app.pem"]
    static let operatorFiles = [
        "ca.pem", "admin-ops-key.pem", "admin-ops.pem", "client-app-key.pem", "client-app.pem", "context.json",
    ]

    /// 2 for a service of actors, and 3 for the program of a state machine.
    var format = 1
    /// The text of each file in `/etc/raft`.
    var files: [String: String]
    /// The variables for `raft.env`; nil in the operator's bundle.
    var settings: [String: String]?
    /// The initial members; nil unless the node is one of them.
    var members: String?
    /// The path of the program to run; nil for the key-value server.
    var program: String?
    /// The hosts that a host of actors calls when it joins.
    var hosts: String?

    var kind: NodeStart.Starter { program == nil ? .server : format == 2 ? .host : .program }

    /// The files, in the order in which to write them.
    var names: [String] {
        files.keys.filter(Self.isOptional).sorted() + [Self.identities].filter(files.keys.contains)
            + (settings == nil ? Self.operatorFiles : Self.nodeFiles)
    }

    /// Whether a bundle may have a further file of certificates with this name.
    static func isOptional(_ name: String) -> Bool {
        (name.hasSuffix(".pem") || name.hasSuffix(".crt")) && !(nodeFiles + operatorFiles).contains(name)
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
    }

    /// The two parts of one of ``trustFiles``.
    func trust(in name: String = "ca.pem") -> (authorities: String, lists: String) {
        Self.parts(of: files[name] ?? "")
    }

    /// Separates the revocation lists from the rest of a CA file, in whatever order they stand.
    static func parts(of text: String) -> (authorities: String, lists: String) {
        var (rest, authorities, lists) = (text[...], "", "")
        while let begin = rest.firstRange(of: "-----BEGIN X509 CRL-----")?.lowerBound {
            let end = rest[begin...].firstRange(of: "-----END X509 CRL-----")?.upperBound ?? rest.endIndex
            authorities += rest[..<begin]
            lists += rest[begin..<end] + "\n"
            rest = rest[end...].drop(while: \.isNewline)
        }
        return (authorities + rest, lists)
    }

    mutating func setLists(_ lists: String) {
        for name in Self.trustFiles where files[name] != nil {
            let authorities = trust(in: name).authorities
            files[name] = authorities + (!lists.isEmpty && authorities.last?.isNewline == false ? "\n" : "") + lists
        }
    }

    static func decode(_ text: String, from source: String) throws(Failure) -> BundleFile {
        guard let bundle = try? JSONDecoder().decode(Self.self, from: Data(text.utf8)),
            (bundle.program == nil ? [1] : [2, 3]).contains(bundle.format),
            Set(bundle.files.keys) == Set(bundle.names)
        else {
            throw Failure(
                .usage,
                "\(source) is not a complete bundle of format 1, 2 or 3; name a file that `raft bundle create` wrote")
        }
        for (name, value) in bundle.settings ?? [:] { try EnvironmentFile.check(name, value) }
        for list in [bundle.members, bundle.hosts] { try EnvironmentFile.check("RAFT_MEMBERS", list ?? "") }
        if let program = bundle.program { try ServiceUnit.check(program: program) }
        return bundle
    }
}
