internal import Raft

/// Encoded actors, in the order of their ids.
///
/// Idle actors stay encoded, so the next snapshot only copies their bytes. A build decodes all actors only when it
/// loads the snapshot of another build. So a new release tries every state.
///
/// Invariant: this build of the program has written each state, and has read it back.
///
/// If an actor's `init(from:)` throws later all the same, the error names the actor. A query for that actor fails, a
/// message to it stops the replica, and no snapshot can be built.
struct SavedActors: Sendable {
    struct Position {
        var page = 0
        var row = 0
    }

    private struct Findings {
        /// The states that queries have needed since the last snapshot.
        var decoded: [ActorID: ActorTable.AnyCell] = [:]
        var unreadable: ActorID?
    }

    /// None is empty.
    private(set) var pages: [SavedPage]
    /// The actors and the bytes of all pages.
    private(set) var count: Int
    private(set) var byteCount: Int
    /// Shared by the copies that have the same pages, and only by them.
    private var findings = Locked(Findings())

    init(_ pages: [SavedPage] = []) {
        self.pages = pages
        count = pages.reduce(0) { $0 + $1.count }
        byteCount = pages.reduce(0) { $0 + $1.bytes.count }
    }

    func isSame(as other: SavedActors) -> Bool { findings === other.findings }

    /// Returns false, and adds nothing, unless the ids go on ascending.
    mutating func append(_ page: SavedPage) -> Bool {
        guard page.count > 0 else { return true }
        guard page.hasAscendingIDs, pages.last.map({ $0.id(at: $0.count - 1) < page.id(at: 0) }) ?? true else {
            return false
        }
        pages.append(page)
        count += page.count
        byteCount += page.bytes.count
        findings = Locked(Findings())
        return true
    }

    // MARK: Searching

    var end: Position { Position(page: max(0, pages.count - 1), row: pages.last?.count ?? 0) }

    /// Where an id is, or would be inserted. The row may be the end of its page.
    func search(_ id: ActorID) -> (position: Position, isFound: Bool) {
        guard !pages.isEmpty else { return (Position(), false) }
        var text = id.text
        return text.withUTF8 { id in
            let later = Self.first(of: pages.count) { pages[$0].withID(at: 0) { id.lexicographicallyPrecedes($0) } }
            guard later > 0 else { return (Position(), false) }
            let page = pages[later - 1]
            let row = Self.first(of: page.count) { page.withID(at: $0) { !$0.lexicographicallyPrecedes(id) } }
            let isFound = row < page.count && page.withID(at: row) { $0.elementsEqual(id) }
            return (Position(page: later - 1, row: row), isFound)
        }
    }

    func find(_ id: ActorID) -> (page: SavedPage, row: Int)? {
        let (position, isFound) = search(id)
        return isFound ? (pages[position.page], position.row) : nil
    }

    /// The first number below `count` for which a condition holds that then holds for all greater ones; else `count`.
    @inline(__always)
    private static func first(of count: Int, where holds: (Int) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if holds(middle) { high = middle } else { low = middle + 1 }
        }
        return low
    }

    /// The rows from one position up to another, page by page.
    func runs(from start: Position, upTo end: Position) -> some Sequence<(page: SavedPage, rows: Range<Int>)> {
        (start.page..<min(end.page + 1, pages.count)).lazy.map { [pages] number in
            let first = number == start.page ? start.row : 0
            return (page: pages[number], rows: first..<(number == end.page ? end.row : pages[number].count))
        }
    }

    // MARK: Decoding

    /// Remembers a failure for ``checkAndForget(_:)``, because digests and subscripts cannot report one.
    func state<Target: ReplicatedActor>(in page: SavedPage, at row: Int) throws -> Target {
        do { return try page.state(at: row) } catch {
            findings.withLock { $0.unreadable = page.id(at: row) }
            throw error
        }
    }

    /// Decodes an actor, unless that was done for a query. Nil if it is not saved.
    ///
    /// - Parameter keeps: Whether it will be asked for again.
    func cell<Target: ReplicatedActor>(of id: ActorID, as _: Target.Type, keeps: Bool) throws -> ActorTable.AnyCell? {
        guard !pages.isEmpty else { return nil }
        if let known = findings.withLock({ keeps ? $0.decoded[id] : $0.decoded.removeValue(forKey: id) }) {
            return known
        }
        guard let (page, row) = find(id) else { return nil }
        let cell = ActorTable.Cell<Target>(try state(in: page, at: row), birth: page.birth(at: row))
        if keeps { findings.withLock { $0.decoded[id] = cell } }
        return cell
    }

    /// Frees the decoded states.
    ///
    /// - Throws: If a state could not be decoded, and still cannot.
    func checkAndForget<Target: ReplicatedActor>(_: Target.Type) throws {
        let old = findings.withLock { exchange(&$0, with: Findings()) }
        if let (page, row) = old.unreadable.flatMap(find) { let _: Target = try state(in: page, at: row) }
    }
}
