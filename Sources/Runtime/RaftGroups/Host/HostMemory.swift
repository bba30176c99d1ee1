internal import Raft
internal import RaftStorage

/// What a host remembers besides its replicas, as notes in its log.
///
/// A note is a key and a value. The value is a u32 count, that many u64, and then any bytes. An empty value removes the
/// key.
///
///     format                  only the byte 4
///     ended NAME              the generations of the group that its tombstone ends
///     claim NAME              while hosts agree on a new group: the promised and the accepted ballot; the accepted
///                             first configuration
///     founding                1 while this host creates the groups of a new service of actors
///     first start             1 if that start had `bootstrap`, and the ids that it listed; their addresses, one in
///                             each line. Kept until a host of actors has groups
///     deleted NAME            1 for a group that another host has reported as deleted
///     retired                 1 once this host is retired
///     retired ID              the directory id of another host that is retired; kept until that host reports its
///                             retirement itself
///     restored                the generation of restored hosts, and the ids that it supersedes
///     pending                 the id with which several hosts were restored, this host's time or 0, and their ids; their
///                             addresses, one in each line. It counts until `restored` has another id
///     service                 the identity that hosts share which were never restored
///     saved NAME              1 for a group of other hosts that was in this host's last backup
///     drill ID                1; the address of that host in the restore of a drill
///     roll                    the hosts at the last backup for which all of them answered
///     move NAME               the generation, the source and the other voters of a move to this host
///     generation INCARNATION  the generation of a replica that is not a founder
///     host ID                 whether the program lists it; for each directory that it has had, the id, the run, the
///                             last record at its start and the last durable record; its address
///     damaged INCARNATION     only the byte 1: the replica has lost records, and must not run. The log writes it, and
///                             the replica's tombstone removes it
///     outvoted INCARNATION    1 while the state of that replica waits to be replaced
///     disk                    after a start from an old copy, the directory's new id
///     outdated INCARNATION    after such a start, 1 for each replica that must not run
final class HostMemory {
    /// Another host that this one has met.
    struct MetHost: Equatable {
        var address: String
        /// Whether the program has named it.
        var isListed: Bool
        /// The directories that it has run on, the current one first. An earlier one may come back.
        var disks: [DiskState]
    }

    private let log: SharedLog
    private var notes: [String: [UInt8]] = [:]
    /// Whether the log had records, but no notes, when it was opened. That is format 3, which knows no other hosts.
    private(set) var hadEarlierFormat = false

    init(_ log: SharedLog) { self.log = log }

    /// Call it once the log is open.
    func load() {
        notes = log.notes
        hadEarlierFormat = notes.isEmpty && log.openedAt > 0
    }

    /// Gives a new or earlier directory format 4.
    func recordFormat() {
        guard notes["format"] == nil else { return }
        notes["format"] = [4]
        touch()
    }

    /// Writes to the disk, and changes nothing.
    func touch() { if let format = notes["format"] { log.keep(notes: ["format": format]) { _ in } } }

    /// Calls `done` once all changes so far are durable; never, if the log has failed.
    func flush(_ done: @escaping @Sendable () -> Void) {
        log.keep(notes: [:]) { if case .success = $0 { done() } }
    }

    /// A note is a list of numbers, and then any bytes. One with neither is removed.
    private static func note(_ numbers: [UInt64]) -> [UInt8] {
        var bytes: [UInt8] = []
        if !numbers.isEmpty { bytes.put(UInt32(numbers.count)) }
        for number in numbers { bytes.put(number) }
        return bytes
    }

    private func write(_ key: String, _ numbers: [UInt64], _ rest: [UInt8] = []) {
        let bytes = Self.note(numbers) + rest
        guard notes[key] ?? [] != bytes else { return }
        notes[key] = bytes.isEmpty ? nil : bytes
        log.keep(notes: [key: bytes]) { _ in }
    }

    private func read(_ key: String, count least: Int = 1) -> (numbers: [UInt64], rest: ArraySlice<UInt8>)? {
        guard let bytes = notes[key] else { return nil }
        var reader = ByteReader(bytes[...], of: "note")
        guard let count = try? reader.take(UInt32.self), count >= least, count <= bytes.count / 8,
            let numbers = try? (0..<count).map({ _ in try reader.take(UInt64.self) })
        else { return nil }
        return (numbers, reader.rest)
    }

    private func keys(after prefix: String) -> [String] {
        notes.keys.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }.sorted()
    }

    // MARK: Groups

    /// The lineage that belongs to the tombstone of a name.
    subscript(ended name: String) -> [UInt64] {
        get { read("ended \(name)")?.numbers ?? [] }
        set { write("ended \(name)", newValue) }
    }

    subscript(claim name: String) -> Claim {
        get {
            var claim = Claim()
            guard let (numbers, rest) = read("claim \(name)", count: 2) else { return claim }
            (claim.promised, claim.accepted) = (numbers[0], numbers[1])
            claim.founding = rest.isEmpty ? nil : try? ClusterConfiguration(decoding: Array(rest))
            return claim
        }
        set {
            write(
                "claim \(name)", newValue == Claim() ? [] : [newValue.promised, newValue.accepted],
                newValue.founding?.encoded ?? [])
        }
    }

    subscript(move name: String) -> Move? {
        get {
            read("move \(name)", count: 2).map { note in
                Move(
                    of: note.numbers[0], from: NodeID(note.numbers[1]),
                    beside: note.numbers.dropFirst(2).map { NodeID($0) })
            }
        }
        set {
            write("move \(name)", newValue.map { [$0.generation] + ([$0.source] + $0.others).map(\.rawValue) } ?? [])
        }
    }

    /// Whether this host has begun to create the groups of its ``GroupLayout``, and has not finished.
    var isFounding: Bool {
        get { read("founding") != nil }
        set { write("founding", newValue ? [1] : []) }
    }

    /// What a start with a list of hosts was asked to do, as long as this host has no groups.
    var firstStart: (bootstraps: Bool, hosts: [NodeID: String])? {
        get {
            read("first start").map { numbers, rest in
                let addresses = rest.split(separator: 10).map { String(decoding: $0, as: UTF8.self) }
                return (numbers[0] == 1, Dictionary(zip(numbers.dropFirst().map { NodeID($0) }, addresses)) { $1 })
            }
        }
        set {
            guard let (bootstraps, all) = newValue else { return write("first start", []) }
            let hosts = all.sorted { $0.key < $1.key }
            write(
                "first start", [bootstraps ? 1 : 0] + hosts.map(\.key.rawValue), hosts.flatMap { $0.value.utf8 + [10] })
        }
    }

    /// Whether another host has said that a group of this name was deleted.
    subscript(wasDeleted name: String) -> Bool {
        get { read("deleted \(name)") != nil }
        set { write("deleted \(name)", newValue ? [1] : []) }
    }

    var deletedNames: [String] { keys(after: "deleted ") }
    var movingNames: [String] { keys(after: "move ") }
    var claimedNames: [String] { keys(after: "claim ") }

    /// For the case that the replica cannot start, and has its generation only in a snapshot.
    subscript(generationOf replica: Incarnation) -> UInt64? {
        get { read("generation \(replica)")?.numbers[0] }
        set { write("generation \(replica)", newValue.map { [$0] } ?? []) }
    }

    /// Whether a replica comes from an old copy of the directory, or has lost records to damage.
    subscript(isOutdated replica: Incarnation) -> Bool {
        get { read("outdated \(replica)") != nil || log.damage(of: replica) != nil }
        set { write("outdated \(replica)", newValue ? [1] : []) }
    }

    /// Whether a replica's state differs from that of most members, and has not been replaced yet.
    subscript(isOutvoted replica: Incarnation) -> Bool {
        get { read("outvoted \(replica)") != nil }
        set { write("outvoted \(replica)", newValue ? [1] : []) }
    }

    // MARK: Backups

    var generation: HostGeneration {
        get {
            let numbers = read("restored")?.numbers ?? [0]
            var generation = HostGeneration(id: numbers[0], records: Array(numbers.dropFirst()))
            // A directory that 0.8.0 has run has met hosts without a first meeting.
            if let pending = read("pending", count: 2)?.numbers, pending[0] == generation.id, hosts.isEmpty {
                generation.isPending = true
                generation.time = pending[1] == 0 ? nil : pending[1]
            }
            return generation
        }
        set { write("restored", newValue.stored) }
    }

    /// The hosts of a restore of several, with their addresses.
    var restoredHosts: [NodeID: String] {
        guard let (numbers, rest) = read("pending", count: 2) else { return [:] }
        let addresses = rest.split(separator: 10).map { String(decoding: $0, as: UTF8.self) }
        return Dictionary(zip(numbers.dropFirst(2).map { NodeID($0) }, addresses)) { $1 }
    }

    /// See ``HostBeat/service``.
    var service: UInt64? {
        get { read("service")?.numbers[0] }
        set { write("service", newValue.map { [$0] } ?? []) }
    }

    /// Whether a group of which this host has no replica was in its last backup.
    subscript(isSaved name: String) -> Bool {
        get { read("saved \(name)") != nil }
        set { write("saved \(name)", newValue ? [1] : []) }
    }

    var savedNames: [String] { keys(after: "saved ") }

    var roll: [NodeID] {
        get { read("roll")?.numbers.map { NodeID($0) } ?? [] }
        set { write("roll", newValue.map(\.rawValue)) }
    }

    static func notes(restoring generation: HostGeneration, saved: [String], on hosts: ClusterConfiguration) -> [String:
        [UInt8]]
    {
        var notes: [String: [UInt8]] = ["format": [4], "roll": note(hosts.voters.map(\.rawValue))]
        notes["restored"] = note(generation.stored)
        if generation.isPending {
            let numbers = [generation.id, generation.time ?? 0] + hosts.members.map(\.id.rawValue)
            notes["pending"] = note(numbers) + hosts.members.flatMap { $0.address.utf8 + [10] }
        }
        for name in saved { notes["saved \(name)"] = note([1]) }
        if generation.isDrill {
            for host in hosts.members { notes["drill \(host.id)"] = note([1]) + Array(host.address.utf8) }
        }
        return notes
    }

    /// The addresses with which this host was restored as a drill; empty for any other host.
    ///
    /// Each is a note `drill ID`.
    var drillHosts: [NodeID: String] {
        keys(after: "drill ").compactMap { UInt64($0) }.reduce(into: [:]) { hosts, id in
            hosts[NodeID(id)] = read("drill \(id)").map { String(decoding: $0.rest, as: UTF8.self) }
        }
    }

    func forget(drillHost id: NodeID) { write("drill \(id)", []) }

    // MARK: Hosts

    /// Replaces the incarnation of the directory, once that was found to be an old copy.
    var disk: UInt64? {
        get { read("disk")?.numbers[0] }
        set { write("disk", newValue.map { [$0] } ?? []) }
    }

    /// Whether an operator has told this host to give up all its replicas.
    var isRetired: Bool {
        get { read("retired") != nil }
        set { write("retired", newValue ? [1] : []) }
    }

    subscript(retiredDiskOf host: NodeID) -> UInt64? {
        get { read("retired \(host)")?.numbers[0] }
        set { write("retired \(host)", newValue.map { [$0] } ?? []) }
    }

    var retiredHosts: [NodeID: UInt64] {
        keys(after: "retired ").compactMap { UInt64($0) }.reduce(into: [:]) { hosts, id in
            hosts[NodeID(id)] = self[retiredDiskOf: NodeID(id)]
        }
    }

    var hosts: [NodeID] { keys(after: "host ").compactMap { UInt64($0) }.map { NodeID($0) } }

    subscript(host id: NodeID) -> MetHost? {
        get {
            guard let (numbers, rest) = read("host \(id)") else { return nil }
            let disks = stride(from: 1, to: numbers.count - 3, by: 4).map { (at: Int) in
                DiskState(id: numbers[at], run: numbers[at + 1], openedAt: numbers[at + 2], position: numbers[at + 3])
            }
            return MetHost(address: String(decoding: rest, as: UTF8.self), isListed: numbers[0] != 0, disks: disks)
        }
        set {
            guard let host = newValue else { return write("host \(id)", []) }
            let disks = host.disks.flatMap { [$0.id, $0.run, $0.openedAt, $0.position] }
            write("host \(id)", [host.isListed ? 1 : 0] + disks, Array(host.address.utf8))
        }
    }
}
