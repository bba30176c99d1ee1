package import Raft

/// What a group has sent and received on each route, without the messages.
package struct DeliveryProgress: Equatable, Sendable {
    var outboxes: [Outbox.Progress] = []
    var inboxes: [Inbox] = []

    package var isEmpty: Bool { outboxes.isEmpty && inboxes.isEmpty }

    // MARK: Backups

    /// Whether the snapshots of all groups are one moment: each message that has arrived was sent, and each one that is
    /// forgotten has arrived.
    ///
    /// - Parameter earlier: the progress from before the first snapshot. It shows the gaps of recoveries, which no later
    ///   attempt would close.
    /// - Returns: nil if they are not; otherwise a line for each such gap.
    package static func gaps(in saved: [DeliveryProgress], after earlier: [DeliveryProgress]) -> [String]? {
        let sent = outboxes(in: saved)
        let received = acknowledgements(in: saved)
        let sentBefore = outboxes(in: earlier)
        let receivedBefore = acknowledgements(in: earlier)
        var gaps: [String] = []
        for route in Set(sent.keys).union(received.keys).sorted() {
            let outbox = sent[route]
            let acknowledgement = received[route] ?? Acknowledgement()
            // Positions of different origins say nothing about each other.
            var lastSent = MessagePosition()
            var lastReceived = MessagePosition()
            if let outbox, outbox.origin == acknowledgement.origin {
                lastSent = outbox.last
                lastReceived = acknowledgement.last
            }
            if acknowledgement.last > lastSent {
                guard receivedBefore[route] == acknowledgement else { return nil }
                gaps.append(
                    "group \(route.source) has lost entries whose messages group \(route.destination) has applied")
            }
            if let outbox, outbox.confirmed > lastReceived {
                guard sentBefore[route]?.confirmed == outbox.confirmed else { return nil }
                gaps.append("group \(route.destination) has lost messages from group \(route.source)")
            }
        }
        return gaps
    }

    private static func outboxes(in groups: [DeliveryProgress]) -> [MessageRoute: Outbox.Progress] {
        Dictionary(groups.flatMap(\.outboxes).map { ($0.route, $0) }) { first, _ in first }
    }

    private static func acknowledgements(in groups: [DeliveryProgress]) -> [MessageRoute: Acknowledgement] {
        Dictionary(groups.flatMap(\.inboxes).map { ($0.route, $0.acknowledgement) }) { first, _ in first }
    }

    // MARK: Bytes

    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(UInt32(outboxes.count))
        for outbox in outboxes {
            bytes.put(outbox.route)
            bytes.put(outbox.origin)
            bytes.put(outbox.confirmed)
            bytes.put(outbox.last)
        }
        for inbox in inboxes {
            bytes.put(inbox.route)
            bytes.put(inbox.acknowledgement)
            bytes.put(inbox.gap.lostCount)
            bytes.put(inbox.gap.unsentCount)
            bytes.put(inbox.gap.time.nanoseconds)
        }
        return bytes
    }
}

extension DeliveryProgress {
    package init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "progress of messages between actors")
        for _ in 0..<(try rest.take(UInt32.self)) {
            outboxes.append(
                Outbox.Progress(
                    route: try rest.takeRoute(), origin: try rest.take(UInt64.self), confirmed: try rest.takePosition(),
                    last: try rest.takePosition()))
        }
        while !rest.rest.isEmpty {
            let route = try rest.takeRoute()
            let acknowledgement = try rest.takeAcknowledgement()
            let gap = Inbox.Gap(
                lostCount: try rest.take(UInt64.self), unsentCount: try rest.take(UInt64.self),
                time: LeaderTime(nanoseconds: try rest.take(Int64.self)))
            inboxes.append(Inbox(route: route, acknowledgement: acknowledgement, gap: gap))
        }
    }

    /// Reads the progress at the beginning of a group's snapshot. It may block.
    package init(in snapshot: any SnapshotReader) throws {
        var contents = SnapshotContents(snapshot)
        _ = try contents.take(Int(clamping: snapshot.manifest.sessionBytes))
        let hasMessages = try DeliverySections.begins(&contents)
        self =
            hasMessages
            ? try DeliveryProgress(decoding: DeliverySections.take(from: &contents)[...]) : DeliveryProgress()
    }
}
