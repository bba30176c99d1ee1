internal import Raft
internal import Synchronization

extension ActorTable {
    /// Encodes the actors that are values, and copies the bytes of the others. Afterwards only busy actors are values.
    func writePages(to sink: ([UInt8]) throws -> Void) throws {
        func write<Target: ReplicatedActor>(_ type: Target.Type, _ current: Locked<ActorID?>) throws {
            let contents: ActorStore.Contents
            do {
                contents = try usableContents()
                try contents.saved.checkAndForget(type)
            } catch { throw RaftError(.snapshotFailed, CodedValue.reason(error)) }
            let saved = contents.saved
            var changes = Self.sortedChanges(in: contents)
            var (written, kept, next) = (SavedPage.Builder(), SavedPage.Builder(), SavedActors.Position())
            var byteCount = 0
            // For each row that was written and not flushed: whether it stays as bytes.
            var keepsRow: [Bool] = []
            func flush() throws {
                for page in exchange(&written.pages, with: []) {
                    byteCount += page.bytes.count
                    try sink(page.bytes)
                    // From the finished page, so that both share its bytes if all rows stay.
                    for rows in keepsRow.prefix(page.count).indices(where: { $0 }).ranges { kept.add(rows, of: page) }
                    keepsRow.removeFirst(page.count)
                }
            }
            func copy(upTo end: SavedActors.Position) throws {
                for (page, rows) in saved.runs(from: next, upTo: end) {
                    written.add(rows, of: page)
                    keepsRow += repeatElement(true, count: rows.count)
                    try flush()
                }
            }
            for number in changes.indices {
                let (id, cell) = (changes[number].id, changes[number].cell)
                let (position, isFound) = saved.search(id)
                try copy(upTo: position)
                next = SavedActors.Position(page: position.page, row: position.row + (isFound ? 1 : 0))
                changes[number].wasSaved = isFound
                guard let cell else { continue }
                current.withLock { $0 = id }
                changes[number].isSaved = cell.changeCount.load(ordering: .relaxed) < AnyCell.busyCount
                written.add(id, birth: cell.birth, state: try Self.bytes(of: cell, id, type))
                keepsRow.append(changes[number].isSaved)
                try flush()
            }
            try copy(upTo: saved.end)
            written.finishPage()
            try flush()
            store.noteWritten(StateSize.Part(count: contents.count, bytes: byteCount))
            guard changes.contains(where: { $0.wasSaved || $0.isSaved }) else { return }
            kept.finishPage()
            store.replace(saved, with: SavedActors(kept.pages), by: changes)
        }
        try naming { try write(target, $0) }
    }

    private static func sortedChanges(in contents: ActorStore.Contents) -> [ActorStore.Change] {
        let changes =
            contents.cells.map { ActorStore.Change(id: $0.key, cell: $0.value) }
            + contents.removed.map { ActorStore.Change(id: $0, cell: nil) }
        // Numbers are compared and moved without counting references.
        var order = changes.indices.map { (prefix: changes[$0].id.prefix, place: $0) }
        order.sort { $0.prefix == $1.prefix ? changes[$0.place].id < changes[$1.place].id : $0.prefix < $1.prefix }
        return order.map { changes[$0.place] }
    }

    /// Each state is read back once after it has changed, and not again for later snapshots.
    private static func bytes<Target: ReplicatedActor>(of cell: AnyCell, _ id: ActorID, _ type: Target.Type) throws
        -> [UInt8]
    {
        do {
            let actor: Target = state(in: cell)
            var bytes = try CodedValue.state(actor, atDepth: SavedPage.Builder.depth)
            if cell.changeCount.load(ordering: .relaxed) > 0 {
                if bytes.count <= SavedPage.largeByteCount {
                    _ = try CodedValue.state(type, from: bytes)
                } else {
                    // Encoding it once more takes far less memory than a decoded copy.
                    bytes = []
                    bytes = try CodedValue.largeState(actor, atDepth: SavedPage.Builder.depth)
                }
            }
            cell.changeCount.store(0, ordering: .relaxed)
            return bytes
        } catch {
            throw RaftError(
                .snapshotFailed, "\(Target.name(of: id)) cannot be saved and read back: \(CodedValue.reason(error))")
        }
    }

    /// Adds a page of a snapshot to a table that has nothing but its earlier pages.
    ///
    /// - Parameter isOfThisProgram: Whether this build has written it. Otherwise each state is decoded now, which is the test
    ///   of a new release, and the next snapshot encodes it again, in this release's form.
    mutating func add(page bytes: [UInt8], isOfThisProgram: Bool = false) throws {
        func malformed(_ reason: String) -> RaftError {
            RaftError(.corrupt, "a page with actors of kind \(target.kind) is malformed: \(reason)")
        }
        let page: SavedPage
        do { page = try SavedPage(bytes) } catch { throw malformed(CodedValue.reason(error)) }
        store.noteRead(page)
        guard isOfThisProgram else {
            guard page.hasValidIDs else { throw malformed("an id is not UTF-8") }
            return try add(decoding: page, as: target)
        }
        let isAdded = change { contents in
            guard contents.saved.append(page) else { return false }
            contents.count += page.count
            return true
        }
        guard isAdded else { throw malformed("its ids do not ascend") }
    }

    private mutating func add<Target: ReplicatedActor>(decoding page: SavedPage, as _: Target.Type) throws {
        let actors = try naming { current in
            try (0..<page.count).map { row -> (ActorID, AnyCell) in
                let id = page.id(at: row)
                current.withLock { $0 = id }
                return (id, Cell<Target>(try page.state(at: row), birth: page.birth(at: row), changeCount: 1))
            }
        }
        change { contents in
            for (id, cell) in actors { contents.cells[id] = cell }
            contents.count = contents.cells.count
        }
    }
}
