internal import Raft

/// The actors of a table at one moment, in the order of their ids. Like a snapshot, it shares their memory with the table.
///
/// The changed actors are sorted once, so a page costs only as much as its own actors.
struct SortedActors: Sendable {
    private struct Change {
        let id: ActorID
        /// Nil if the actor was removed.
        let cell: ActorTable.AnyCell?
    }

    /// Runs the program's code for one actor, or throws why it must not run.
    typealias Guard = (ActorID, _ body: () throws -> String) throws -> String

    private let target: any ReplicatedActor.Type
    private let saved: SavedActors
    /// They replace the saved actors with the same ids.
    private let changes: [Change]

    init(_ contents: ActorStore.Contents, of target: any ReplicatedActor.Type) {
        self.target = target
        saved = contents.saved
        var changes = contents.cells.map { Change(id: $0.key, cell: $0.value) }
        for id in contents.removed { changes.append(Change(id: id, cell: nil)) }
        changes.sort { $0.id < $1.id }
        self.changes = changes
    }

    func page(after: ActorID?, byteCount: Int = ExportPage.usualBytes, guardedBy run: Guard) -> ExportPage {
        var page = ExportPage()
        visit(target, after: after) { id, state in
            page.lines += "{\"id\":\(JSONText.quoted(id.text)),"
            do {
                let json = try run(id) {
                    try CodedValue.json(state(), style: .readable, maximumBytes: ActorReport.maximumStateBytes)
                }
                page.lines += "\"state\":\(json)}\n"
            } catch {
                page.lines += "\"problem\":\(JSONText.quoted(CodedValue.reason(error).cut(toBytes: 1000)))}\n"
                page.problemCount += 1
            }
            if page.lines.utf8.count >= byteCount { page.next = id.text }
            return page.next == nil
        }
        return page
    }

    /// Merges the saved and the changed actors, until `body` returns false.
    private func visit<Target: ReplicatedActor>(
        _: Target.Type, after: ActorID?, _ body: (ActorID, _ state: @escaping () throws -> any Encodable) -> Bool
    ) {
        func visit(_ change: Change) -> Bool {
            guard let cell = change.cell else { return true }
            return body(change.id) { ActorTable.state(in: cell) as Target }
        }
        var rest = changes[...]
        var start = SavedActors.Position()
        if let after {
            rest = rest.dropFirst(firstOffset(below: changes.count) { after < changes[$0].id })
            start = saved.search(after).position
        }
        for (page, rows) in saved.runs(from: start, upTo: saved.end) {
            for row in rows {
                let id = page.id(at: row)
                while let change = rest.first, change.id < id {
                    guard visit(rest.removeFirst()) else { return }
                }
                if id == after || id == rest.first?.id { continue }
                guard body(id, { try saved.state(in: page, at: row) as Target }) else { return }
            }
        }
        for change in rest {
            guard visit(change) else { return }
        }
    }
}
