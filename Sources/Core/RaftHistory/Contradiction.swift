/// Explains why one key's history is not linearizable, with as few calls as possible.
///
/// It finds the earliest answer that is impossible, together with all calls made before it. It then removes calls that
/// do not matter. Each removal can only make a history easier to explain, so the remaining calls are not linearizable
/// by themselves. It removes:
///
/// - a call that changed nothing;
/// - a put or a swap whose value none of the remaining calls found. Without it the key keeps its previous value, and
///   the next call to take effect is a put. This does not hold if there is an append or a failed compare-and-swap among
///   the calls.
struct Contradiction: CustomStringConvertible {
    /// The first impossible answer.
    let impossible: HistoryOperation
    /// The calls that prove it, including `impossible`, in the order in which they were made.
    private(set) var operations: [HistoryOperation]
    private let maximumStepCount: Int

    /// - Precondition: `history` contains only one key and is not linearizable.
    init(in history: [HistoryOperation], maximumStepCount: Int) {
        self.maximumStepCount = maximumStepCount
        let answered = history.filter { $0.returnNanoseconds != nil }
            .sorted { ($0.returnNanoseconds!, $0.callNanoseconds) < ($1.returnNanoseconds!, $1.callNanoseconds) }
        // Up to some number of answers, the history is linearizable, and from there on it is not. Find that number.
        var (low, high) = (1, answered.count)
        while low < high {
            let middle = (low + high) / 2
            if Self.isImpossible(history, through: answered[middle - 1].returnNanoseconds!, maximumStepCount) {
                high = middle
            } else {
                low = middle + 1
            }
        }
        impossible = answered[low - 1]
        let end = answered[low - 1].returnNanoseconds!
        operations = history.filter { $0.callNanoseconds <= end }
            .sorted { ($0.callNanoseconds, $0.client) < ($1.callNanoseconds, $1.client) }
        // Removing reads can make writes removable, and removing swaps can do the same for writes of the values that
        // they found.
        var count = operations.count + 1
        while operations.count < count {
            count = operations.count
            reduce { call, _ in call.isRead }
            reduce(Self.isUnseen)
        }
    }

    /// Whether the answers up to this moment contradict each other. Later answers count as unknown.
    private static func isImpossible(
        _ operations: [HistoryOperation], through end: Int64, _ maximumStepCount: Int
    ) -> Bool {
        let known = operations.compactMap { operation -> HistoryOperation? in
            guard operation.callNanoseconds <= end else { return nil }
            guard let time = operation.returnNanoseconds, time > end else { return operation }
            return HistoryOperation(
                client: operation.client, key: operation.key, kind: operation.kind,
                callNanoseconds: operation.callNanoseconds)
        }
        var search = RegisterSearch(known)
        return search.run(maximumStepCount: maximumStepCount) == .impossible
    }

    /// Removes what it can: first halves, then quarters, and so on. Goes backwards, because removing a swap can make
    /// the previous one removable.
    private mutating func reduce(_ mayGo: (HistoryOperation, [HistoryOperation]) -> Bool) {
        let moment = impossible.returnNanoseconds!
        var size = operations.count
        while size > 0 {
            var end = operations.count
            while end > 0 {
                let piece = max(end - size, 0)..<end
                let kept = operations[piece].filter { $0 == impossible || !mayGo($0, operations) }
                var rest = operations
                rest.replaceSubrange(piece, with: kept)
                if kept.count < piece.count, Self.isImpossible(rest, through: moment, min(maximumStepCount, 100_000)) {
                    operations = rest
                }
                end = piece.lowerBound
            }
            size /= 2
        }
    }

    private static func isUnseen(_ operation: HistoryOperation, in operations: [HistoryOperation]) -> Bool {
        guard let value = operation.written else { return false }
        return !operations.contains { other in
            switch other.kind {
            case .append: true
            case .compareAndSwap(let expected, _): other.result == .swapped(false) || expected == value
            case .get: other.result == .value(value)
            case .put: false
            }
        }
    }

    /// The maximum number of calls to print.
    static let maximumLineCount = 40

    var description: String {
        let shown = operations.suffix(Self.maximumLineCount)
        let hidden = operations.count - shown.count
        var lines = ["no order of these calls explains the answer to: \(impossible)"]
        if hidden > 0 { lines.append("  (\(hidden) earlier ones are not shown)") }
        return (lines + shown.map { "  \($0)" }).joined(separator: "\n")
    }
}

extension HistoryOperation {
    /// Whether the call is known to have changed nothing.
    fileprivate var isRead: Bool { kind == .get || result == .swapped(false) }

    /// The value that a put or a swap writes.
    fileprivate var written: String? {
        switch kind {
        case .put(let value): value
        case .compareAndSwap(let expected, let new): expected == new ? nil : new
        case .get, .append: nil
        }
    }
}
