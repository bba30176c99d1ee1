/// Decides whether a message of actors may be logged. Pure.
///
/// It may if every release that has to read the log can decode it. Those are the releases that the other hosts run, and the
/// earlier ones for as long as the service can go back to them. The answer follows from the shapes in their outlines, so it
/// does not depend on `version` or `requiredVersion` being right.
///
/// Hosts learn of each other at different times, so no entry's result may depend on these rules.
///
/// The comparison has these limits:
/// - It does not see into a type whose coding cannot be examined.
/// - Actors on single nodes are compared only with the release before.
/// - If a backup is restored with a later release, that release's new messages do not wait for their version.
package struct ReaderRules: Sendable {
    /// A release that may be unable to decode a message.
    package enum Reader: Equatable, Sendable {
        /// The one before this version, which is not in use yet.
        case before(UInt32)
        case host(NodeID)
        /// A host that has not told its release. It may run an earlier build of this version.
        case unanswered(NodeID)
    }

    package struct Obstacle: Equatable, Sendable {
        package let reader: Reader
        /// What it cannot decode, such as `the field memo in message deposit of wallet`.
        package let part: String
    }

    /// What a replica knows about its group.
    package struct Group: Sendable {
        package let version: UInt32
        let hasLeader: Bool

        package init(version: UInt32, hasLeader: Bool) {
            self.version = version
            self.hasLeader = hasLeader
        }
    }

    /// How the release of another host differs from this one.
    private struct Difference {
        let version: UInt32
        var isOtherBuild: Bool
        /// The messages that it does not list.
        var lacked: Set<String> = []
        var shapes: [String: StoredShape] = [:]
        /// The messages and replies of which it can write values that this release cannot decode.
        var wider: Set<String> = []
    }

    private let own: ReleaseOutline.Record
    private var differences: [NodeID: Difference] = [:]
    private var answered: Set<NodeID> = []
    /// The other hosts, and whether each may be running.
    private var hosts: [NodeID: Bool] = [:]

    package init(_ outline: ReleaseOutline) { own = outline.record }

    // MARK: Learning

    /// Notes what a host runs. That holds until it says something else, because a host that is down may come back as it was.
    ///
    /// - Parameter outline: empty from a host whose release of this library is too old to tell.
    package mutating func note(_ outline: [UInt8], of host: NodeID) {
        answered.insert(host)
        differences[host] = ReleaseOutline.record(outline).map(difference)
    }

    /// Notes which other hosts there are, and whether each may be running. It forgets all others.
    package mutating func note(hosts: [NodeID: Bool]) {
        self.hosts = hosts
        answered.formIntersection(hosts.keys)
        differences = differences.filter { hosts[$0.key] != nil }
    }

    private func difference(to other: ReleaseOutline.Record) -> Difference {
        var found = Difference(
            version: other.version, isOtherBuild: other.version != own.version || other.build != own.build)
        for (subject, shape) in own.storedShapes ?? [:] where ReleaseOutline.isSent(subject) {
            if ReleaseOutline.isMessage(subject), !other.lists(subject) { found.lacked.insert(subject) }
            guard let theirs = other.storedShapes?[subject], theirs != shape else { continue }
            found.shapes[subject] = theirs
            if !ShapeComparison.obstacles(from: theirs, to: shape, mayBeEarlier: false).isEmpty {
                found.wider.insert(subject)
            }
        }
        for subject in (other.storedShapes ?? [:]).keys where ReleaseOutline.isMessage(subject) && !own.lists(subject) {
            found.wider.insert(subject)
        }
        return found
    }

    // MARK: What this release writes

    /// False if every message may be logged in a group that has this release's version.
    package var dependsOnHosts: Bool {
        differences.values.contains { !$0.lacked.isEmpty || !$0.shapes.isEmpty } || !answered.isSuperset(of: hosts.keys)
    }

    /// Nil if a message, or the reply to one, may be logged.
    ///
    /// - Parameter value: encodes it, and is called only if some reader has another shape for it. It returns nil if the
    ///   readers need to list the message, but will not decode it.
    package func obstacle(to subject: String, in group: Group, value: () -> ArraySlice<UInt8>?) -> Obstacle? {
        for (reader, shape) in readers(of: subject, in: group) {
            guard let shape else { return Obstacle(reader: reader, part: subject) }
            guard let ownShape = own.storedShapes?[subject], let bytes = value() else { continue }
            let isReply = !ReleaseOutline.isMessage(subject)
            if let misfit = ShapeFit.misfit(in: bytes, of: ownShape, for: shape, isReply: isReply) {
                return Obstacle(reader: reader, part: "\(misfit) in \(subject)")
            }
        }
        return nil
    }

    /// The readers that lack a subject, or have another shape for it. A guess comes last.
    private func readers(of subject: String, in group: Group) -> [(Reader, StoredShape?)] {
        var earlier: [(version: UInt32, shape: StoredShape?)] =
            (own.earlierShapes?[subject] ?? []).reversed().map { ($0.version, $0.shape) }
        if let first = own.firstVersions?[subject] { earlier.append((first, nil)) }

        var readers = earlier.filter { $0.version > group.version }.map { (Reader.before($0.version), $0.shape) }
        for (host, difference) in differences(from: group.version) {
            let shape = difference.shapes[subject]
            if shape != nil || difference.lacked.contains(subject) { readers.append((.host(host), shape)) }
        }
        // Without a leader the call waits, and a host that is down now may be the one that makes the quorum.
        let unanswered = hosts.filter { !answered.contains($0.key) && ($0.value || !group.hasLeader) }
        if let host = unanswered.keys.min() {
            readers += earlier.filter { $0.version == own.version }.map { (.unanswered(host), $0.shape) }
        }
        return readers
    }

    /// A group reaches a version only once all hosts run it, so what a host has said about a lower one is out of date.
    private func differences(from version: UInt32) -> [(key: NodeID, value: Difference)] {
        differences.filter { $0.value.version >= version }.sorted { $0.key < $1.key }
    }

    // MARK: What this release cannot decode

    /// The refusal of a call that this release cannot decode, if the release of another host may. Otherwise nil.
    ///
    /// - Parameters:
    ///   - subject: nil for a query, of which outlines say nothing.
    ///   - version: the one in use, as far as that is known.
    package func refusal(ofUndecodable subject: String?, version: UInt32 = 0, because reason: String) -> RaftError? {
        let found = differences(from: version).first { _, difference in
            subject.map(difference.wider.contains) ?? difference.isOtherBuild
        }
        if let host = found?.key {
            return RaftError(
                .unsupportedByMembers,
                "host \(host) runs another release, so repeat the call when all hosts run the same one. Here, \(reason)"
            )
        }
        // Just after its start, this host cannot tell a wrong call from one of another release.
        return hosts.filter { $0.value && !answered.contains($0.key) }.keys.min().map {
            RaftError(
                .unavailable, "host \($0) has not said yet which release it runs; try again soon. Here, \(reason)")
        }
    }
}
