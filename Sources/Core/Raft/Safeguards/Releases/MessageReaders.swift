internal import Synchronization

/// Shares the ``ReaderRules`` of a process between its replicas, and with the part that asks the other hosts.
package final class MessageReaders: Sendable {
    private let current: Locked<ReaderRules>
    private let hasDependence = Atomic(false)

    /// Nil unless the program has actors.
    package init?(_ outline: ReleaseOutline) {
        guard outline.isOfActors else { return nil }
        current = Locked(ReaderRules(outline))
    }

    package var rules: ReaderRules { current.withLock { $0 } }

    /// See ``ReaderRules/dependsOnHosts``. It takes no lock, because every message asks it.
    package var dependsOnHosts: Bool { hasDependence.load(ordering: .relaxed) }

    package func update(_ change: (inout ReaderRules) -> Void) {
        current.withLock { rules in
            change(&rules)
            hasDependence.store(rules.dependsOnHosts, ordering: .relaxed)
        }
    }
}

extension Configuration {
    package var messageReaders: MessageReaders? { environment.messageReaders as? MessageReaders }
}
