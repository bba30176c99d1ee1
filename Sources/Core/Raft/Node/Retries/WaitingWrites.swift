internal import DequeModule

/// A call that waits unsent, at a node or in a client.
package protocol WaitingWrite: AnyObject {
    var size: Int { get }
    var timeout: Duration { get }
    var deadline: Instant { get }
    /// Whether its caller has left.
    var isSettled: Bool { get }
}

extension WaitingWrite {
    package var isLarge: Bool { size > WriteWindow.smallBytes }

    /// Whether it has used up much of a time that is short beside the wait at an overloaded leader.
    package func isLate(now: Instant) -> Bool { deadline - now < min(timeout * 3 / 4, .seconds(1)) }

    /// Whether such a leader could hardly apply it in time.
    package func isHopeless(now: Instant) -> Bool { deadline - now < min(timeout / 2, .milliseconds(300)) }
}

package enum WaitingLine: Int, CaseIterable {
    /// Writes of a node between two attempts, which keep their numbers.
    case open
    /// Writes that were sent before. They are older than the following ones.
    case returned
    case small
    case large
    /// Writes that are about to time out in an overload. They go when no other waits, the newest first. If they went in their
    /// turn, every command would be applied just after its caller has left.
    case late
}

/// The writes that have no attempt under way, and whose turn it is. Pure.
///
/// Each line keeps its order. Only a caller walks the lines, when their length has doubled.
package struct WaitingWrites<Write: WaitingWrite> {
    private var lines = WaitingLine.allCases.map { _ in Deque<Write>() }
    private(set) var count = 0
    /// The count at which the writes that have ended are removed.
    private var purgeCount = 1024

    package init() {}

    package var isEmpty: Bool { count == 0 }
    func has(_ line: WaitingLine) -> Bool { !lines[line.rawValue].isEmpty }

    package mutating func add(_ write: Write, to line: WaitingLine) {
        lines[line.rawValue].append(write)
        count += 1
    }

    package mutating func addNew(_ write: Write) {
        if count >= purgeCount {
            for line in [WaitingLine.returned, .small, .large, .late] {
                lines[line.rawValue].removeAll(where: \.isSettled)
            }
            count = lines.reduce(0) { $0 + $1.count }
            purgeCount = max(1024, 2 * count)
        }
        add(write, to: write.isLarge ? .large : .small)
    }

    func next(in line: WaitingLine) -> Write? { line == .late ? lines[line.rawValue].last : lines[line.rawValue].first }

    /// Drops the writes whose callers have left, and returns the next one.
    ///
    /// - Parameter passesLate: whether those whose callers are about to leave move to ``WaitingLine/late``.
    package mutating func first(in line: WaitingLine, passesLate: Bool, now: Instant) -> Write? {
        while let write = next(in: line) {
            let isSettled = write.isSettled
            guard isSettled || passesLate && write.isLate(now: now) else { return write }
            removeNext(in: line)
            if !isSettled { add(write, to: .late) }
        }
        return nil
    }

    package mutating func removeNext(in line: WaitingLine) {
        if line == .late { lines[line.rawValue].removeLast() } else { lines[line.rawValue].removeFirst() }
        count -= 1
    }

    mutating func takeAll() -> [Write] {
        defer { self = WaitingWrites() }
        return Array(lines.joined())
    }
}
