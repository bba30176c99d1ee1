package import Raft

/// A fault that follows its own course: it stays, ends by itself, or comes back again and again.
package struct LastingFault: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// All messages in these directions are lost.
        case cut(Set<NodePair>)
        /// Messages with more data are lost in these directions, and stall their connections. See ``NarrowLinks``.
        case narrow(Set<NodePair>, maximumBytes: Int)
        /// Each sync takes this long.
        case slowDisk(NodeID, nanoseconds: ClosedRange<Int64>)
    }

    package enum Course: Hashable, Sendable {
        case forGood
        case once(Duration)
        /// The fault is active at the beginning of each period, for a time that is shorter than the period.
        case recurring(Duration, period: Duration)
    }

    package var kind: Kind
    package var course: Course

    package init(_ kind: Kind, _ course: Course) {
        self.kind = kind
        self.course = course
    }

    /// The directions that lose all or some messages.
    package var directions: Set<NodePair> {
        switch kind {
        case .cut(let pairs), .narrow(let pairs, _): pairs
        case .slowDisk: []
        }
    }

    /// The node whose disk is slow.
    package var slowNode: NodeID? {
        guard case .slowDisk(let id, _) = kind else { return nil }
        return id
    }
}

extension LastingFault: CustomStringConvertible {
    package var description: String {
        let what =
            switch kind {
            case .cut(let pairs): "\(Fault.cut(pairs.sorted()))"
            case .narrow(let pairs, let bytes): "\(Fault.cut(pairs.sorted())) above \(bytes) bytes"
            case .slowDisk(let id, let range): "\(Fault.slowDisk(id, nanoseconds: range))"
            }
        return switch course {
        case .forGood: "\(what) for good"
        case .once(let time): "\(what) for \(Fault.text(time.nanoseconds))"
        case .recurring(let time, let period):
            "\(what) for \(Fault.text(time.nanoseconds)) in every \(Fault.text(period.nanoseconds))"
        }
    }
}
