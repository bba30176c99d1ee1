/// One thing that an entry has shown to the outside: a reply that a session stores, an event, or a message between two actors.
package struct SealPart: Hashable, Comparable, Sendable {
    let index: LogIndex
    /// It includes the index, so that a sum of parts tells which entry has given what.
    let hash: UInt64

    package init(_ value: UInt64, in entry: LogIndex) {
        self.init(index: entry, hash: StableHash.mix(entry.rawValue, value))
    }

    init(index: LogIndex, hash: UInt64) {
        self.index = index
        self.hash = hash
    }

    var mark: UInt8 { UInt8(truncatingIfNeeded: hash) }

    package static func < (a: SealPart, b: SealPart) -> Bool { (a.index, a.hash) < (b.index, b.hash) }
}

/// What a leader has answered for a range of entries. `docs/internals/safety/seals.md` has the argument.
package struct Seal: Hashable, Sendable {
    /// Later parts are not told apart, so that a seal stays small.
    static let maximumMarkCount = 256

    /// The range begins after this entry.
    package var after: LogIndex
    /// No entry of the range has a part before this one.
    package var first: LogIndex
    package var through: LogIndex
    /// The sum of the hashes of the parts.
    package var sum: UInt64
    /// The leader's ``Configuration/build``.
    var build: UInt64
    /// A byte of each of the first parts, by which a member finds the entry at which it differs.
    var marks: [UInt8]
    /// Whether its leader knows of a stop. One with files of its own forgets that at a start, and so ends the stop.
    var isDuringStop = false
}

/// The record that a group takes no writes, because too few of its members have the state that answered.
package struct WriteStop: Hashable, Sendable {
    package enum End: Hashable, Sendable {
        /// When all members with data run one build other than this. Nil if they ran several.
        case otherBuild(than: UInt64?)
        /// When a quorum has the state that was accepted.
        case copy
    }

    package let end: End
    /// Which member differs, and where.
    let cause: String

    /// - Parameter field: such as `at owners["job-7"]`, once a repair has found it.
    func text(field: String?) -> String {
        guard end != .copy else { return "writes wait until a quorum has the accepted state: \(cause)" }
        let place = field.map { "; the states differed \($0)" } ?? ""
        return
            "writes are stopped, because too few members have the state that answered: \(cause)\(place). Run one corrected build on all members, or go on as it is with `raft held drop divergence`"
    }
}

/// What a leader logs about answers and states. It is the payload of a blank entry.
package enum SealNote: Hashable, Sendable {
    case seal(Seal)
    /// A stop that ends with a copy also says that this leader's state replaces all others.
    case stop(WriteStop)
    case resume
    /// Every member takes a digest after this entry, however large its state is.
    case digest
    /// What the leader's program stores: see ``ShapeCheck``.
    case shapes(ArraySlice<UInt8>)

    /// It follows ``TrapNote/tag``.
    private static let tag: UInt8 = 0x81

    var encoded: [UInt8] {
        var bytes = [Self.tag]
        switch self {
        case .seal(let seal):
            bytes.append(seal.isDuringStop ? 4 : 1)
            for index in [seal.after, seal.first, seal.through] { bytes.put(index.rawValue) }
            bytes.put(seal.sum)
            bytes.put(seal.build)
            bytes += seal.marks
        case .stop(let stop):
            bytes.append(2)
            bytes.put(stop)
        case .resume:
            bytes.append(3)
        case .digest:
            bytes.append(5)
        case .shapes(let shapes):
            bytes.append(6)
            bytes += shapes
        }
        return bytes
    }

    /// Nil for anything else, such as the empty payload of an ordinary blank entry.
    package init?(_ payload: ArraySlice<UInt8>) {
        guard payload.first == Self.tag else { return nil }
        var rest = ByteReader(payload.dropFirst(), of: "seal")
        do throws(RaftError) {
            switch try rest.take(UInt8.self) {
            case let kind where kind == 1 || kind == 4:
                self = .seal(
                    Seal(
                        after: try rest.takeIndex(), first: try rest.takeIndex(), through: try rest.takeIndex(),
                        sum: try rest.take(UInt64.self), build: try rest.take(UInt64.self), marks: Array(rest.rest),
                        isDuringStop: kind == 4))
            case 2: self = .stop(try rest.takeStop())
            case 3: self = .resume
            case 5: self = .digest
            case 6: self = .shapes(rest.rest)
            default: return nil
            }
        } catch { return nil }
    }

    package var text: String {
        switch self {
        case .seal(let seal): "the leader seals its answers through entry \(seal.through)"
        case .stop(let stop): "writes stop: \(stop.cause)"
        case .resume: "writes go on"
        case .digest: "the members compare their states"
        case .shapes: "the leader records its program's stored types"
        }
    }
}

extension [UInt8] {
    mutating func put(_ stop: WriteStop) {
        switch stop.end {
        case .copy: append(0)
        case .otherBuild(than: nil): append(1)
        case .otherBuild(than: let build?):
            append(2)
            put(build)
        }
        put(stop.cause)
    }
}

extension ByteReader {
    mutating func takeIndex() throws(RaftError) -> LogIndex { LogIndex(try take(UInt64.self)) }

    mutating func takeStop() throws(RaftError) -> WriteStop {
        let end: WriteStop.End
        switch try take(UInt8.self) {
        case 0: end = .copy
        case 1: end = .otherBuild(than: nil)
        case 2: end = .otherBuild(than: try take(UInt64.self))
        case let kind: throw RaftError(.corrupt, "a stop of writes of kind \(kind)")
        }
        return WriteStop(end: end, cause: try takeText())
    }
}

extension Configuration {
    /// Whether the state that answered wins. Otherwise only a majority of digests decides.
    var sealsAnswers: Bool {
        comparesCodableStates && !environment.trustsMajority && !environment.isWitness && !environment.ignoresSeals
    }

    /// Tells programs apart. All builds of the key-value server compute the same, so they count as one.
    var build: UInt64 {
        guard !environment.trustsMajority else { return 0 }
        let name = environment.replayCheck?.build ?? environment.traps?.build ?? ""
        return StableHash.mix(StableHash.of(name), UInt64(applicationVersion))
    }
}
