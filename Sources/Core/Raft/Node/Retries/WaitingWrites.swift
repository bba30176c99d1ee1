internal import DequeModule

/// The writes of a node that have no attempt under way, and whose turn it is. Pure.
///
/// Each line keeps its order. Only a caller walks the lines, when their length has doubled.
struct WaitingWrites {
    enum Line: Int, CaseIterable {
        /// Writes between two attempts, which keep their numbers.
        case open
        /// Writes that were sent before, and need new numbers. They are older than the following ones.
        case returned
        case small
        case large
        /// Writes that are about to time out in an overload. They go when no other waits, the newest first. If they went in
        /// their turn, every command would be applied just after its caller has left.
        case late
    }

    /// A write above this size waits in the line of large ones.
    static let smallBytes = 16 << 10

    private var lines = Line.allCases.map { _ in Deque<QueuedWrite>() }
    private(set) var count = 0
    /// The count at which the writes that have ended are removed.
    private var purgeCount = 1024

    var isEmpty: Bool { count == 0 }
    func has(_ line: Line) -> Bool { !lines[line.rawValue].isEmpty }

    mutating func add(_ write: QueuedWrite, to line: Line) {
        lines[line.rawValue].append(write)
        count += 1
    }

    mutating func addNew(_ write: QueuedWrite) {
        if count >= purgeCount {
            for line in [Line.returned, .small, .large, .late] {
                lines[line.rawValue].removeAll(where: \.isSettled)
            }
            count = lines.reduce(0) { $0 + $1.count }
            purgeCount = max(1024, 2 * count)
        }
        add(write, to: write.isLarge ? .large : .small)
    }

    func next(in line: Line) -> QueuedWrite? { line == .late ? lines[line.rawValue].last : lines[line.rawValue].first }

    mutating func removeNext(in line: Line) {
        if line == .late { lines[line.rawValue].removeLast() } else { lines[line.rawValue].removeFirst() }
        count -= 1
    }

    mutating func takeAll() -> [QueuedWrite] {
        defer { self = WaitingWrites() }
        return Array(lines.joined())
    }
}
