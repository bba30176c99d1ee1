internal import Raft

/// Which commands of a client are on their way to one group, and which wait unsent. Pure.
///
/// It is to a client what `WriteQueue` is to a node. In an overload few commands are sent, so that their answers arrive in time,
/// and a caller that gives up costs the cluster nothing.
struct WriteTurns<Write: WaitingWrite> {
    /// More would only wait for the connection, where their time runs out unnoticed.
    static var maximumCount: Int { 4096 }
    /// A small command waits for no more of this client's large ones.
    static var maximumLargeBytes: Int { 16 << 20 }

    private var waiting = WaitingWrites<Write>()
    private var window = WriteWindow()
    private var sentCount = 0
    private var sentLargeBytes = 0
    private var isTurnOfLarge = false

    var hasWaiting: Bool { !waiting.isEmpty }
    var isOverloaded: Bool { window.limit != nil }
    var maximumBatchCount: Int { window.maximumBatchCount }
    private var hasRoom: Bool { sentCount < min(window.limit ?? .max, Self.maximumCount) }

    private func hasRoom(forBytes size: Int) -> Bool {
        size <= WriteWindow.smallBytes || sentLargeBytes == 0 || sentLargeBytes + size <= Self.maximumLargeBytes
    }

    /// Returns false if the command must wait: see ``add(_:wasRefused:)``.
    mutating func begin(size: Int) -> Bool {
        guard waiting.isEmpty, hasRoom, hasRoom(forBytes: size) else { return false }
        count(size, sign: 1)
        return true
    }

    mutating func add(_ write: Write, wasRefused: Bool) {
        if wasRefused, !write.isLarge { waiting.add(write, to: .returned) } else { waiting.addNew(write) }
    }

    mutating func end(size: Int, isAnswered: Bool, now: Duration) {
        count(size, sign: -1)
        if isAnswered { window.noteSuccess(isFull: !waiting.isEmpty, now: now) }
    }

    /// Ends the turn of a command that the cluster has refused as too much.
    mutating func noteRefusal(size: Int, now: Duration) {
        count(size, sign: -1)
        window.noteRefusal(acceptedCount: sentCount, now: now)
    }

    /// Removes a command whose turn has come. It counts as sent.
    mutating func takeNext(now: Duration) -> Write? {
        guard hasRoom, let (write, line) = next(now: now) else { return nil }
        waiting.removeNext(in: line)
        isTurnOfLarge = !write.isLarge
        count(write.size, sign: 1)
        return write
    }

    private mutating func next(now: Duration) -> (Write, WaitingLine)? {
        let order: [WaitingLine] = isTurnOfLarge ? [.returned, .large, .small] : [.returned, .small, .large]
        for line in order {
            guard let write = waiting.first(in: line, passesLate: isOverloaded, now: now) else { continue }
            if hasRoom(forBytes: write.size) { return (write, line) }
        }
        guard let late = waiting.first(in: .late, passesLate: false, now: now), hasRoom(forBytes: late.size)
        else { return nil }
        // The answers under way show whether the overload lasts.
        return isOverloaded && sentCount > 0 && late.isHopeless(now: now) ? nil : (late, .late)
    }

    private mutating func count(_ size: Int, sign: Int) {
        sentCount += sign
        if size > WriteWindow.smallBytes { sentLargeBytes += sign * size }
    }
}
