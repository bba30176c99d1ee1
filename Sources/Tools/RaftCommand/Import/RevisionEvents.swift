internal import RaftEtcd
internal import RaftEtcdClient

/// Collects the events of a watch into whole revisions. A large response of etcd comes in fragments, and a revision can
/// continue in the next one.
struct RevisionEvents {
    /// All changes of one revision of etcd.
    struct Revision: Hashable {
        var number: Int64
        var events: [EtcdEvent]
    }
    private var unfinished: Revision?

    /// - Returns: the revisions that are complete, in order.
    mutating func add(_ update: EtcdWatchUpdate) -> [Revision] {
        var revisions: [Revision] = unfinished.take().map { [$0] } ?? []
        for event in update.events {
            let number = event.entry.modRevision
            if revisions.last?.number == number {
                revisions[revisions.count - 1].events.append(event)
            } else {
                revisions.append(Revision(number: number, events: [event]))
            }
        }
        if update.isFragment { unfinished = revisions.popLast() }
        return revisions
    }
}
