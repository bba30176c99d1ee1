// What every status, list and metric says about a closed member and a stop of writes.

extension NodeStatus {
    /// Why this node is closed, with the ways on; nil if it is not.
    package var closure: String? { difference?.reason(of: id) }

    /// The ``writeStop``, unless this node is closed: it then applies nothing, and misses the end of the stop.
    package var currentWriteStop: String? { difference == nil ? writeStop : nil }

    /// Whether this node leads a group whose writes are stopped.
    package var leadsStoppedGroup: Bool { role == .leader && currentWriteStop != nil }

    /// Whether this node leads although it is closed. That lasts only if no voter that answers matches.
    package var leadsWhileClosed: Bool { role == .leader && difference != nil }
}
