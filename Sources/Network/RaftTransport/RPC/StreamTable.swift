internal import DequeModule

/// The open calls or streams of a connection by stream id.
///
/// Ids rise, and most open calls are recent. Recent ones are therefore kept in a deque indexed by id, which avoids the
/// four hash lookups that a dictionary would cost per call. The few that stay open while thousands of others come and
/// go are moved to a dictionary.
struct StreamTable<Value> {
    /// The maximum length of the deque.
    private static var maximumRow: Int { 8192 }
    /// How many ids may be skipped before the deque starts over. Normal callers count up one by one; others must not
    /// make the server reserve memory for ids that never arrive.
    private static var maximumGap: Int { 64 }

    private var row: Deque<Value?> = []
    /// The stream id of the first element in `row`.
    private var first: UInt32 = 0
    private var others: [UInt32: Value] = [:]
    private(set) var count = 0

    var isEmpty: Bool { count == 0 }

    /// All elements by ascending stream id.
    var sorted: [(stream: UInt32, value: Value)] {
        others.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
            + row.enumerated().compactMap { place, value in value.map { (first + UInt32(place), $0) } }
    }

    func contains(where isMatch: (Value) -> Bool) -> Bool {
        row.contains { $0.map(isMatch) ?? false } || others.values.contains(where: isMatch)
    }

    subscript(stream: UInt32) -> Value? {
        get {
            guard stream >= first else { return others[stream] }
            let place = Int(stream - first)
            return place < row.count ? row[place] : nil
        }
        set {
            if let newValue { insert(newValue, stream) } else { remove(stream) }
        }
    }

    @discardableResult
    mutating func remove(_ stream: UInt32) -> Value? {
        guard stream >= first else {
            let removed = others.removeValue(forKey: stream)
            if removed != nil { count -= 1 }
            return removed
        }
        let place = Int(stream - first)
        guard place < row.count, let removed = row[place] else { return nil }
        row[place] = nil
        count -= 1
        dropEmptyFront()
        return removed
    }

    private mutating func insert(_ value: Value, _ stream: UInt32) {
        if row.isEmpty, stream >= first { first = stream }
        if Int(stream) - Int(first) == row.count, row.count < Self.maximumRow {
            count += 1
            return row.append(value)
        }
        guard stream >= first else {
            if others.updateValue(value, forKey: stream) == nil { count += 1 }
            return
        }
        if Int(stream - first) > row.count + Self.maximumGap {
            for (place, value) in row.enumerated() { others[first + UInt32(place)] = value }
            row.removeAll(keepingCapacity: true)
        }
        while !row.isEmpty, Int(stream - first) >= Self.maximumRow { moveFront() }
        if row.isEmpty { first = stream }
        let place = Int(stream - first)
        while row.count <= place { row.append(nil) }
        if row[place] == nil { count += 1 }
        row[place] = value
    }

    private mutating func moveFront() {
        if let value = row.removeFirst() { others[first] = value }
        passFirst()
        dropEmptyFront()
    }

    private mutating func dropEmptyFront() {
        while let front = row.first, front == nil {
            row.removeFirst()
            passFirst()
        }
    }

    /// Moves `first` to the next id. After the highest possible id there is none; lower ids are then found in `others`.
    private mutating func passFirst() { if first < .max { first += 1 } }
}
