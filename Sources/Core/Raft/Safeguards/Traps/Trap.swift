/// One trap in a program's code, as a process remembers it.
package struct Trap: Hashable, Sendable {
    /// What is known about the entry that was being applied.
    package enum Standing: UInt8, Sendable {
        /// This replica has never applied it.
        case neverApplied = 1
        /// This replica may have applied it in an earlier run.
        case perhapsApplied
        /// The members have decided to pass over it.
        case passed
        /// The members have passed over it, but this replica has applied it.
        case wronglyApplied
        /// Processes have ended in it without a trap. That is no evidence against it, so it is only delayed.
        case unfinished
    }

    /// Where it is held.
    package enum State: UInt8, Sendable {
        /// Only by this process, and only with the build that has trapped, so that another build tries it at once. That is for
        /// what keeps a replica from working, for hangs, and for the records of 0.5.0.
        case local
        /// The hold has ended for good.
        case released
        /// Not held: the code was merely slow, or running when a process ended. Each such record lengthens its next pause.
        case suspected
        /// Held by all processes, until another release runs everywhere or an operator ends it. See ``HoldRules``.
        case shared
        /// The same, but the build's version was not in force yet. So the same build with that version is another release.
        case sharedBeforeVersion
        /// No longer, unless the build that has trapped comes back.
        case superseded
        /// No hold, but the open report of a divergence.
        case diverged
        /// An operator has cleared that report.
        case cleared

        var isPassedOn: Bool { isShared || self == .diverged }
        var isShared: Bool { self == .shared || self == .sharedBeforeVersion }
        var hasEnded: Bool { self == .released || self == .superseded || self == .cleared }

        func isEnded(by news: State) -> Bool { self == .diverged ? news == .cleared : isShared && news.hasEnded }
    }

    package struct Place: Hashable, Sendable {
        package var entry: LogID
        var incarnation: Incarnation
        package var standing: Standing
    }

    /// Drawn at random.
    package var number: UInt64
    /// The ``Configuration/cluster`` of the replica; empty for the hold of a name.
    package var cluster: String
    /// Of the program that has trapped.
    package var build: String
    package var subject: TrapSubject
    /// Nil unless it was applying an entry that is still in the log.
    package var place: Place?
    package var state = State.local

    /// Whether a record is an operator's hold. No other record is about a whole name: that of three traps is computed.
    var isByOperator: Bool { subject.isName }

    /// The same on all members for the same subject.
    package var id: String { Self.id(of: subject, in: cluster) }

    package static func id(of subject: TrapSubject, in cluster: String) -> String {
        let key = subject.isName ? subject.family : subject.key
        let hash = StableHash.fnv("\(cluster) \(subject.activity.rawValue) \(key)".utf8)
        return String(hash >> 32 | 1 << 31, radix: 16)
    }

    /// Empty on a single node.
    package var group: String { Self.group(of: cluster) }

    package static func group(of cluster: String) -> String { String(cluster.drop { $0 != "/" }.dropFirst()) }

    /// What has happened, and what follows from it.
    package var summary: String {
        if state == .diverged {
            return "divergence: \(MemberText.escaped(subject.text)); check the data, then run `raft held drop \(id)`"
        }
        if subject.isName { return subject.report }
        let consequence =
            switch (place?.standing, subject.activity) {
            case (.neverApplied?, _):
                "it is passed over only if all members trap at it; start those that are down, or correct the program"
            case (.perhapsApplied?, _):
                "this member may have applied it before, so it cannot be passed over; run a program that applies it"
            case (.unfinished?, _):
                "this member tries the entry again after a pause; if that keeps happening, add memory or correct the program"
            case (.wronglyApplied?, _): "the others have passed over it, and this member has applied it"
            case (.passed?, .command): "it has no effect, and calls like it are refused"
            case (nil, .command): "calls like it are refused"
            case (_, .query): "queries like it are refused"
            case (_, .timer), (_, .effect): "it is held, and waits"
            case (_, .state): "correct the program"
            }
        let entry = place.map { " (entry \($0.entry))" } ?? ""
        return "\(subject.report)\(entry): \(consequence)"
    }

    // MARK: The file

    private static let header = Array("RAFTHLD1".utf8)

    /// Encodes the file `held`.
    ///
    ///     "RAFTHLD1" · the records · u64 FNV-1a of all that
    ///     record: u64 number · cluster · build · subject · u8 state · u8 standing, 0 without a place ·
    ///             with a place: the entry, u64 incarnation
    package static func encode(_ traps: [Trap]) -> [UInt8] {
        var bytes = header
        for trap in traps {
            bytes.put(trap.number)
            bytes.put(trap.cluster)
            bytes.put(trap.build)
            bytes.put(trap.subject)
            bytes += [trap.state.rawValue, trap.place?.standing.rawValue ?? 0]
            guard let place = trap.place else { continue }
            bytes.put(place.entry)
            bytes.put(place.incarnation.rawValue)
        }
        bytes.put(StableHash.fnv(bytes))
        return bytes
    }

    /// - Throws: ``RaftError/Code/corrupt``.
    package static func decode(_ bytes: [UInt8]) throws(RaftError) -> [Trap] {
        var (reader, end) = (ByteReader(bytes.dropLast(8), of: "traps"), ByteReader(bytes.suffix(8), of: "traps"))
        guard try end.take(UInt64.self) == StableHash.fnv(reader.rest),
            try reader.take(count: header.count).elementsEqual(header)
        else { throw RaftError(.corrupt, "the list of traps differs from what was written") }
        var traps: [Trap] = []
        while !reader.rest.isEmpty {
            var trap = Trap(
                number: try reader.take(UInt64.self), cluster: try reader.takeText(), build: try reader.takeText(),
                subject: try reader.takeSubject())
            trap.state = State(rawValue: try reader.take(UInt8.self)) ?? .released
            if let standing = Standing(rawValue: try reader.take(UInt8.self)) {
                trap.place = Place(
                    entry: try reader.takeLogID(), incarnation: Incarnation(rawValue: try reader.take(UInt64.self)),
                    standing: standing)
            }
            traps.append(trap)
        }
        return traps
    }
}
