package import Raft

/// The cluster, node and incarnation that a data directory belongs to. Written once, when the directory is created.
package struct Identity: Hashable, Sendable {
    package let cluster: String
    package let node: NodeID
    package let incarnation: Incarnation

    package init(cluster: String, node: NodeID, incarnation: Incarnation) {
        self.cluster = cluster
        self.node = node
        self.incarnation = incarnation
    }

    /// Ends the ``cluster`` of a host's directory, so that single nodes of every release refuse it.
    static let hostMark = " (host of many groups)"

    /// Whether the directory is that of a host of many groups.
    package var isOfHost: Bool { cluster.hasSuffix(Self.hostMark) }

    /// Refuses work that needs the entries of one group.
    package func checkIsOfNode(_ path: String, advice: String) throws(RaftError) {
        guard isOfHost else { return }
        throw RaftError(
            .wrongDirectory,
            "\(path) belongs to a host of many groups, whose log mixes their entries. Nothing was changed. \(advice)")
    }

    private static let title = "swift-raft data directory"
    private static let formatName = "format "
    private static let checksumName = "checksum "

    /// The contents of the identity file: plain text, so that people can see which node a directory belongs to.
    var encoded: [UInt8] {
        let text = """
            \(Self.title)
            \(Self.formatName)\(Format.version)
            cluster \(cluster)
            node \(node)
            incarnation \(incarnation)

            """
        let checksum = Array(text.utf8).withUnsafeBytes { Format.checksum($0) }
        return Array((text + Self.checksumName + checksum.hex + "\n").utf8)
    }

    /// - Throws: `.wrongDirectory` for a format newer than this program knows; `.corrupt` for anything that differs
    ///   from what ``encoded`` produces.
    init(decoding bytes: [UInt8], path: String) throws(RaftError) {
        func corrupt(_ reason: String) -> RaftError {
            .damaged(
                "\(path): \(reason)",
                remark: "Nothing was changed. Restore the file from a backup of the file system, or: ")
        }
        guard let text = String(validating: bytes, as: UTF8.self) else { throw corrupt("the file is not text") }
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        func field(_ position: Int, _ name: String) throws(RaftError) -> Substring {
            guard lines.count > position, lines[position].hasPrefix(name) else {
                throw corrupt("line \(position + 1) does not begin with \"\(name)\"")
            }
            return lines[position].dropFirst(name.count)
        }
        _ = try field(0, Self.title)
        // Checked before the checksum, which another format may compute differently.
        let format = UInt32(try field(1, Self.formatName))
        if let format, format > Format.version {
            let own = ([lines[0], "\(Self.formatName)\(Format.version)"] + lines.dropFirst(2)).joined(separator: "\n")
            if (try? Identity(decoding: Array(own.utf8), path: path)) != nil {
                throw corrupt("the file says format \(format), but has the checksum of format \(Format.version)")
            }
            throw RaftError(
                .wrongDirectory,
                "\(path): the directory has format \(format), but this program only knows formats up to \(Format.version). Nothing was changed. Use the release that wrote it, or a newer one."
            )
        }
        let stored = try field(5, Self.checksumName)
        let covered = lines[..<5].reduce(0) { $0 + $1.utf8.count + 1 }
        let checksum = bytes.withUnsafeBytes { Format.checksum($0.slice(0..<covered)) }
        guard stored == checksum.hex else { throw corrupt("checksum \(stored) does not match \(checksum.hex)") }
        guard format == Format.version, let node = UInt64(try field(3, "node ")),
            let incarnation = UInt64(try field(4, "incarnation "), radix: 16)
        else { throw corrupt("the file has a field that is not a number") }
        self.init(
            cluster: String(try field(2, "cluster ")), node: NodeID(node),
            incarnation: Incarnation(rawValue: incarnation))
        guard encoded == bytes else { throw corrupt("the file differs from what was written") }
    }
}
