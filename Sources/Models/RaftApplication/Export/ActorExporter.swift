package import Raft

/// Makes the pages of all exports on a host, on a thread that no call needs.
///
/// The first request for a group takes a view of its actors, which the next requests use. A view that is gone is taken
/// again, so its limits cost only time.
///
/// A page has about 256 KiB. A view costs as much memory as one for a snapshot: a copy of the table of changed actors,
/// and the old states of the actors that change meanwhile.
package final class ActorExporter: Sendable {
    private struct Key: Equatable {
        let export: UInt64
        let group: String
        let kind: String
    }

    private struct View {
        let key: Key
        let actors: SortedActors
        let lastUse: Instant
    }

    // A view keeps the old states of the actors that change meanwhile.
    private static let maximumViewCount = 4
    private static let maximumIdleTime = Duration.seconds(30)

    private let makeThread: @Sendable () -> any Loop
    /// The least recently used one comes first.
    private let views = Locked<[View]>([])

    /// - Parameter thread: returns the same one each time. Most hosts never need it.
    package init(thread: @escaping @Sendable () -> any Loop) { makeThread = thread }

    /// - Parameter done: gets an encoded ``ExportPage``, on any thread.
    package func answer(
        _ request: ExportRequest, from node: any ActorNode, of group: String, for caller: String?, timeout: Duration?,
        done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void
    ) {
        let key = Key(export: request.export, group: group, kind: request.kind)
        let thread = makeThread()
        let answer = { @Sendable [self, traps = node.traps] (actors: SortedActors) in
            let page = Self.page(for: request, of: actors, caller: caller, traps) { refusal in
                done(.failure(refusal))
                // After a trap, this thread never ends the answers that it is collecting.
                WakeupBatch.flush()
            }
            keep(page.next == nil ? nil : actors, for: key, on: thread)
            done(Result { try CodedValue.message(page) }.mapError { RaftError($0, or: .corrupt) })
        }
        if let view = views.withLock({ $0.first { $0.key == key } }) {
            return thread.post(Block { answer(view.actors) })
        }
        node.copyActors(of: request.kind, timeout: timeout) { result in
            switch result {
            case .success(let copy): thread.post(Block { answer(SortedActors(copy.contents, of: copy.target)) })
            case .failure(let error): done(.failure(error))
            }
        }
    }

    private static func page(
        for request: ExportRequest, of actors: SortedActors, caller: String?, _ traps: ReplicaTraps?,
        refuse: @escaping @Sendable (RaftError) -> Void
    ) -> ExportPage {
        actors.page(after: request.after.map { ActorID($0) }) { id, body in
            // Showing an actor runs the same code, so both share their holds.
            let subject = { @Sendable in ActorInspection.show(kind: request.kind, id: id.text).subject.from(caller) }
            if let held = traps?.refusal(of: subject()) { throw held }
            return try traps.run(subject, refuse: refuse, blocksReplica: false, body)
        }
    }

    /// - Parameter actors: nil after the last page.
    private func keep(_ actors: SortedActors?, for key: Key, on thread: any Loop) {
        forget { $0.key == key }
        guard let actors else { return }
        let now = thread.now
        let kept = views.withLock { $0 }
        if kept.count >= Self.maximumViewCount { forget { $0.key == kept[0].key } }
        views.withLock { $0.append(View(key: key, actors: actors, lastUse: now)) }
        thread.after(Self.maximumIdleTime, Block { [weak self] in self?.forget { $0.lastUse <= now } })
    }

    /// Frees the views outside the lock, which the threads of calls take too.
    private func forget(where isOver: (View) -> Bool) {
        _ = views.withLock { views in
            let rest = views.filter { !isOver($0) }
            return exchange(&views, with: rest)
        }
    }
}

/// The actors of one kind in one group. Later messages do not change them.
package struct CopiedActors: Sendable {
    let target: any ReplicatedActor.Type
    let contents: ActorStore.Contents
}
