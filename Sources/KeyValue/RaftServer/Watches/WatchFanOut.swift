internal import Raft
internal import RaftClient
internal import RaftKeyValueModel

/// Finds out which watches get which changes of one batch, and encodes their messages. Watches that get the same changes
/// share one message.
struct WatchFanOut {
    /// What one watch gets.
    struct Share {
        let watcher: Watcher
        /// The places of its changes in the batch; nil if they are too many, so that it must read the history.
        var places: [Int]? = []
        fileprivate var byteCount = 0
    }
    private struct Content: Hashable {
        let places: ArraySlice<Int>
        let includesPrevious: Bool
    }

    /// The most that one batch may cost: pairs of a watch and a change, and bytes of different messages. Further
    /// watches read the history, where they take turns.
    private static let maximumPairCount = 1 << 20
    private static let maximumEncodedBytes = 16 << 20

    /// In the order of their first change.
    private(set) var shares: [Share] = []
    /// The changes that some watch gets, with the states that they have replaced if one wants these.
    private var changes: [KeyChange] = []
    private var messages: [Content: [UInt8]] = [:]
    private var encodedBytes = 0
    private let through: UInt64

    /// - Parameters:
    ///   - previous: the replaced states; nil if they are only in the history.
    ///   - index: the live watches. Those that must read the history are removed, so that they cost no more time.
    ///   - pageBytes: the maximum size of a message with more than one change.
    init(_ encoded: [UInt8], previous: [UInt8]?, through: UInt64, _ index: WatchIndex<Watcher>, pageBytes: Int) {
        self.through = through
        var rest = ByteReader(encoded[...], of: "changes")
        var replaced: ArraySlice<PreviousEntry>?
        var numbers: [UInt64: Int] = [:]
        var pairCount = 0
        let start = ChangePosition(revision: 0, ordinal: 0)
        // Decoding cannot fail: this process has just encoded these bytes.
        while !rest.rest.isEmpty, !index.isEmpty,
            var change = (try? KeyChange.take(&rest, after: start, in: KeyRange()))?.change
        {
            let watchers = index.values(containing: change.key).filter { $0.wants(change) }
            guard !watchers.isEmpty else { continue }
            if let previous, watchers.contains(where: \.options.includesPrevious) {
                let all = replaced ?? ((try? PreviousEntry.all(decoding: previous[...])) ?? [])[...]
                let later = all.drop { $0.position < change.position }
                if later.first?.position == change.position { change.previous = later.first?.entry }
                replaced = later
            }
            // Watches of single keys first, then in order of arrival.
            let new = watchers.filter { numbers[$0.number] == nil }
            for watcher in new.sorted(by: { ($0.isOfOneKey ? 0 : 1, $0.number) < ($1.isOfOneKey ? 0 : 1, $1.number) }) {
                numbers[watcher.number] = shares.count
                shares.append(Share(watcher: watcher))
            }
            for watcher in watchers {
                guard let number = numbers[watcher.number] else { continue }
                let wantsPrevious = watcher.options.includesPrevious
                let isFirst = shares[number].byteCount == 0
                shares[number].byteCount += change.encodedBytes(includingPrevious: wantsPrevious)
                pairCount += 1
                if isFirst || shares[number].byteCount <= pageBytes && pairCount <= Self.maximumPairCount,
                    previous != nil || !wantsPrevious
                {
                    shares[number].places?.append(changes.count)
                } else {
                    shares[number].places = nil
                    index.remove(watcher.range, number: watcher.number)
                }
            }
            changes.append(change)
        }
    }

    /// Returns the places of the changes that follow a position.
    func places(_ places: [Int], after position: ChangePosition) -> ArraySlice<Int> {
        places.drop { changes[$0].position <= position }
    }

    /// Returns the message with some changes; nil if the batch has had too many different ones.
    mutating func message(_ places: ArraySlice<Int>, includesPrevious: Bool) -> [UInt8]? {
        let content = Content(places: places, includesPrevious: includesPrevious)
        if let message = messages[content] { return message }
        guard encodedBytes < Self.maximumEncodedBytes else { return nil }
        var part = WatchPart()
        for place in places { part.add(changes[place], replaced: includesPrevious ? changes[place].previous : nil) }
        let message = part.message(ChangePosition(revision: through))
        messages[content] = message
        encodedBytes += message.count
        return message
    }
}
