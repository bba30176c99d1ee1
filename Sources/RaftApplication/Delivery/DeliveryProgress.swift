package import Raft

/// What a group has sent and received on each route, without the messages.
package struct DeliveryProgress: Equatable, Sendable {
    struct Outbox: Equatable {
        let route: MessageRoute
        /// Differs if the group is created again, and so begins its indexes again. Never 0.
        let origin: UInt64
        /// The last message that the group has forgotten, because it has arrived.
        var confirmed = MessagePosition()
        var last = MessagePosition()
    }

    struct Inbox: Equatable {
        let route: MessageRoute
        var acknowledgement = Acknowledgement()
        var gap = Gap()
    }

    /// The harm of recoveries.
    struct Gap: Equatable {
        /// Messages that had arrived in entries which the receiver has lost.
        var lostCount: UInt64 = 0
        /// Messages that have arrived from entries which the sender has lost.
        var unsentCount: UInt64 = 0
        /// Of the last one that was noticed.
        var time = LeaderTime(nanoseconds: 0)
    }

    var outboxes: [Outbox] = []
    var inboxes: [Inbox] = []

    package var isEmpty: Bool { outboxes.isEmpty && inboxes.isEmpty }

    // MARK: Backups

    /// Whether the snapshots of all groups are one moment: each message that has arrived was sent, and each one that is
    /// forgotten has arrived.
    ///
    /// - Parameter earlier: the progress from before the first snapshot. They show the gaps of recoveries, which no later
    ///   attempt would close.
    /// - Returns: nil if they are not; otherwise a line for each such gap.
    package static func gaps(in saved: [DeliveryProgress], after earlier: [DeliveryProgress]) -> [String]? {
        let (sent, received) = (outboxes(in: saved), acknowledgements(in: saved))
        let (sentBefore, receivedBefore) = (outboxes(in: earlier), acknowledgements(in: earlier))
        var gaps: [String] = []
        for route in Set(sent.keys).union(received.keys).sorted() {
            let (outbox, acknowledgement) = (sent[route], received[route] ?? Acknowledgement())
            let isSameOrigin = outbox?.origin == acknowledgement.origin
            if acknowledgement.last > (isSameOrigin ? outbox?.last : nil) ?? MessagePosition() {
                guard receivedBefore[route] == acknowledgement else { return nil }
                gaps.append(
                    "group \(route.source) has lost entries whose messages group \(route.destination) has applied")
            }
            if let outbox, outbox.confirmed > (isSameOrigin ? acknowledgement.last : MessagePosition()) {
                guard sentBefore[route]?.confirmed == outbox.confirmed else { return nil }
                gaps.append("group \(route.destination) has lost messages from group \(route.source)")
            }
        }
        return gaps
    }

    private static func outboxes(in groups: [DeliveryProgress]) -> [MessageRoute: Outbox] {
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
                Outbox(
                    route: try rest.takeRoute(), origin: try rest.take(UInt64.self), confirmed: try rest.takePosition(),
                    last: try rest.takePosition()))
        }
        while !rest.rest.isEmpty {
            let (route, acknowledgement) = (try rest.takeRoute(), try rest.takeAcknowledgement())
            let gap = Gap(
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

/// What stands before the rest of an application's snapshot, once its actors have sent messages or remember keys.
enum DeliverySections {
    static let header = Array("RAFTMSG1".utf8)

    /// Removes the header, if it is there.
    static func begins(_ contents: inout SnapshotContents) throws -> Bool {
        guard try contents.take(header.count, keeping: true) == header else { return false }
        _ = try contents.take(header.count)
        return true
    }

    static func put(_ section: [UInt8], into sink: StateSnapshot.Sink) throws {
        var length: [UInt8] = []
        length.put(UInt64(section.count))
        try sink(length[...])
        if !section.isEmpty { try sink(section[...]) }
    }

    static func take(from contents: inout SnapshotContents) throws -> [UInt8] {
        var length = ByteReader(try contents.take(8)[...], of: "snapshot")
        let count = Int(clamping: try length.take(UInt64.self))
        let section = try contents.take(count)
        guard section.count == count else {
            throw RaftError(.corrupt, "a section of the snapshot has \(section.count) of \(count) bytes")
        }
        return section
    }
}
