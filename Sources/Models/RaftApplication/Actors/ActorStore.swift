internal import Raft

/// Holds the actors of a table: as values while they change, and otherwise as the bytes of the last snapshot.
///
/// Copies of a table share it until one of them changes. A snapshot's thread turns values into bytes at any time, which changes
/// no actor. That is why it has a lock.
final class ActorStore: Sendable {
    /// An actor whose state is not, or no longer, the saved one.
    struct Change {
        let id: ActorID
        /// Nil if the actor was removed.
        let cell: ActorTable.AnyCell?
        /// Whether the old and the new pages have this id.
        var wasSaved = false
        var isSaved = false
    }

    struct Contents: Sendable {
        var saved = SavedActors()
        /// They replace the saved actors with the same ids.
        var cells: [ActorID: ActorTable.AnyCell] = [:]
        /// Invariant: each is saved, and has no cell.
        var removed: Set<ActorID> = []
        var count = 0

        /// Whether the saved actor with this id is out of date.
        func replaces(_ id: ActorID) -> Bool { cells[id] != nil || removed.contains(id) }

        mutating func set(_ cell: ActorTable.AnyCell, of id: ActorID, isNew: Bool) {
            cells[id] = cell
            guard isNew else { return }
            count += 1
            if !removed.isEmpty { removed.remove(id) }
        }

        mutating func remove(_ id: ActorID) {
            let isRemoved = saved.search(id).isFound && removed.insert(id).inserted
            if cells.removeValue(forKey: id) != nil || isRemoved { count -= 1 }
            shrink()
        }

        /// A dictionary never shrinks by itself.
        private mutating func shrink() {
            if cells.capacity > 4 * cells.count + 64 {
                cells = Dictionary(uniqueKeysWithValues: cells.map { ($0, $1) })
            }
            if removed.isEmpty { removed = [] }
        }

        /// The same actors on top of the pages that `changes` have made of `old`. Nil if these contents need `old`.
        fileprivate func moved(from old: SavedActors, to new: SavedActors, by changes: [Change]) -> Contents? {
            guard saved.isSame(as: old) else { return nil }
            var next = self
            next.saved = new
            for change in changes where change.wasSaved || change.isSaved {
                if let index = next.cells.index(forKey: change.id) {
                    if change.isSaved, next.cells.values[index] === change.cell { next.cells.remove(at: index) }
                } else if change.wasSaved, !removed.contains(change.id) {
                    return nil
                } else if change.isSaved {
                    next.removed.insert(change.id)
                } else {
                    next.removed.remove(change.id)
                }
            }
            next.shrink()
            return next
        }
    }

    /// What a store shares with its copies.
    private struct Family {
        /// Most likely that of the running replica.
        weak var newest: ActorStore?
        var digestDepth: Int?
        /// The actors and the bytes of the last snapshot.
        var encoded = StateSize.Part()
    }

    let contents: Locked<Contents>
    private let family: Locked<Family>

    init(_ contents: Contents = Contents()) { (self.contents, family) = (Locked(contents), Locked(Family())) }

    init(copying other: ActorStore) {
        (contents, family) = (Locked(other.contents.withLock { $0 }), other.family)
        family.withLock { $0.newest = self }
    }

    /// The average size of an actor in the last snapshot that was written or read; 0 without one.
    var averageEncodedBytes: Int { family.withLock { $0.encoded.bytes / max($0.encoded.count, 1) } }

    func noteWritten(_ pages: StateSize.Part) { family.withLock { $0.encoded = pages } }

    func noteRead(_ page: SavedPage) {
        family.withLock { family in
            family.encoded.count += page.count
            family.encoded.bytes += page.bytes.count
        }
    }

    /// Whether ``SavedPage/terms`` are those of this depth. The first digest decides.
    func keepsTerms(at depth: Int) -> Bool {
        family.withLock {
            $0.digestDepth = $0.digestDepth ?? depth
            return $0.digestDepth == depth
        }
    }

    /// Hands the pages of a snapshot to the replica, which frees the values that it has not changed since.
    func replace(_ old: SavedActors, with new: SavedActors, by changes: [Change]) {
        let store = family.withLock { $0.newest } ?? self
        // The old contents are freed outside the lock.
        _ = store.contents.withLock { contents in
            contents.moved(from: old, to: new, by: changes).map { exchange(&contents, with: $0) }
        }
    }
}
