/// A value that is being encoded: the bytes of its keys and scalars in the order of the calls, and how they belong together.
///
/// They cannot go to their final place at once, because keys are sorted, counts come first, and a type may return to an
/// earlier container. Moving them at each level would take quadratic time for a deep value, so they are put in order
/// once, at the end.
///
/// The record of a member is larger than most fields. So once a draft has many, each finished value of plain data is compacted:
/// its final bytes replace its records. No encoder can return to such a value, see ``TypeForm/isPlainData``.
struct CBORDraft: ~Copyable {
    /// The members of a container. Each refers to the one before, so a copy of this does not see later ones.
    struct Members {
        fileprivate var last = -1
        fileprivate(set) var count = 0
    }

    enum Content {
        /// A value in its final form: a scalar, or a container that was compacted.
        case scalar(Range<Int>)
        /// Any number of elements in their final form, which share one member of a list.
        case elements(Range<Int>)
        /// A whole list of scalars that is not empty.
        case scalars(Range<Int>)
        case list(Members)
        /// Of equal keys, the last one counts.
        case map(Members)
        /// A map that keeps equal keys. Different keys of a dictionary may have the same text.
        case dictionary(Members)

        /// A value that encodes nothing is an empty map, as an empty struct is.
        static var empty: Content { .map(Members()) }
    }

    private struct Member {
        /// Empty in a list.
        let key: Range<Int>
        let previous: Int
        var content: Content
    }

    /// The size of a draft at some time. Between the marks before and after a value of plain data lies only that value.
    struct Mark {
        let memberCount: Int
        let byteCount: Int
    }

    /// Values that begin before this member are not compacted, so small drafts pay nothing for it.
    static var firstCompactedMember: Int { 1024 }

    private let maximumDepth: Int
    private var pieces = UniqueBuffer<UInt8>()
    private var members = UniqueBuffer<Member>()
    private var hasOnlyASCIIKeys = true
    /// Whether a compacted value has too many levels.
    private var isTooDeep = false
    /// The members by key of each map that was searched, under the member that was its last one then.
    private var keyIndexes: [Int: [String: Int]]?
    // Empty, except while final bytes are written.
    private var spareResult = UniqueBuffer<UInt8>()
    private var sparePending = UniqueBuffer<Pending>()

    init(maximumDepth: Int) { self.maximumDepth = maximumDepth }

    var mark: Mark { Mark(memberCount: members.count, byteCount: pieces.count) }

    /// Whether its buffers are small enough to be kept for another value.
    var isSmall: Bool { pieces.capacity <= 4096 && members.capacity <= 256 && spareResult.capacity <= 8192 }

    /// Makes it a new draft, with the same buffers.
    mutating func reset() {
        pieces.removeAll()
        members.removeAll()
        hasOnlyASCIIKeys = true
        keyIndexes = nil
    }

    // MARK: Containers

    @inline(__always)
    private mutating func add(key: String?) -> Range<Int> {
        let start = pieces.count
        guard let key else { return start..<start }
        pieces.append(utf8: key)
        if !pieces.isASCII(start..<pieces.count) { hasOnlyASCIIKeys = false }
        return start..<pieces.count
    }

    @inline(__always)
    private mutating func add(_ content: Content, key: Range<Int>, to container: inout Members) {
        members.append(Member(key: key, previous: container.last, content: content))
        container = Members(last: members.count - 1, count: container.count + 1)
    }

    /// Adds an empty member, and returns its number.
    mutating func add(to container: inout Members, key: String?) -> Int {
        add(.empty, key: add(key: key), to: &container)
        return container.last
    }

    /// Returns the number of the member.
    @discardableResult
    mutating func add(_ value: some CBORScalar, to container: inout Members, key: String?) -> Int {
        let key = add(key: key)
        add(scalar(value), key: key, to: &container)
        return container.last
    }

    mutating func set(_ member: Int, to content: Content) { members[member].content = content }
    func content(of member: Int) -> Content { members[member].content }

    /// Returns the last member of a map with this key. All searches in a map together look at each member once.
    mutating func member(named name: String, in map: Members) -> Int? {
        guard map.count > 0 else { return nil }
        var indexes = keyIndexes.take() ?? [:]
        var added: [Int] = []
        var member = map.last
        while member >= 0, indexes[member] == nil {
            added.append(member)
            member = members[member].previous
        }
        var index = indexes.removeValue(forKey: member) ?? [:]
        for member in added.reversed() { index[pieces.text(members[member].key)] = member }
        indexes[map.last] = index
        keyIndexes = indexes
        return index[name]
    }

    /// Returns the elements of a list in any form, so that more can be added. Other values have none.
    mutating func elements(of content: Content) -> Members {
        switch content {
        case .list(let list): list
        case .scalar(let range), .scalars(let range): split(range)
        case .map, .dictionary, .elements: Members()
        }
    }

    /// Returns the members of a map that was compacted, so that more can be added. Other values have none.
    mutating func entries(in range: Range<Int>) -> Members {
        var map = Members()
        guard pieces[range.lowerBound] & 0xE0 == CBOR.Major.map else { return map }
        var bytes: [UInt8] = []
        pieces.copy(range, to: &bytes)
        var cursor = CBORCursor(bytes)
        for _ in 0..<((try? cursor.take(.map)) ?? 0) {
            guard let text = try? cursor.takeText() else { break }
            let key = range.lowerBound + text.lowerBound..<range.lowerBound + text.upperBound
            if !pieces.isASCII(key) { hasOnlyASCIIKeys = false }
            try? cursor.skipValue()
            add(.scalar(key.upperBound..<range.lowerBound + cursor.offset), key: key, to: &map)
        }
        return map
    }

    /// Makes members of bytes, or of a list that was written in one piece.
    private mutating func split(_ range: Range<Int>) -> Members {
        var bytes: [UInt8] = []
        pieces.copy(range, to: &bytes)
        var list = Members()
        var cursor = CBORCursor(bytes)
        if (try? cursor.take(.bytes)) != nil {
            for byte in bytes[cursor.offset...] { add(byte, to: &list, key: nil) }
            return list
        }
        cursor = CBORCursor(bytes)
        for _ in 0..<((try? cursor.take(.list)) ?? 0) {
            let start = range.lowerBound + cursor.offset
            try? cursor.skipValue()
            add(.scalar(start..<range.lowerBound + cursor.offset), key: 0..<0, to: &list)
        }
        return list
    }

    /// Makes a list of the keys, each followed by its value if it has one, in the order of the keys' bytes.
    mutating func sortedList(_ elements: [(key: Content, value: Content?)]) -> Content {
        var keys = UniqueBuffer<UInt8>()
        var pending = UniqueBuffer<Pending>()
        var order = elements.indices.map { index in
            let start = keys.count
            _ = write(elements[index].key, into: &keys, pending: &pending)
            return (index: index, key: start..<keys.count)
        }
        order.sort { keys.compare($0.key, $1.key) < 0 }
        var list = Members()
        for (index, _) in order {
            add(elements[index].key, key: 0..<0, to: &list)
            if let value = elements[index].value { add(value, key: 0..<0, to: &list) }
        }
        return .list(list)
    }

    // MARK: Scalars

    @inline(__always)
    private mutating func piece(_ write: (inout UniqueBuffer<UInt8>) -> Void) -> Range<Int> {
        let start = pieces.count
        write(&pieces)
        return start..<pieces.count
    }

    mutating func null() -> Content { .scalar(piece { $0.append(CBOR.Simple.null) }) }

    @inline(__always)
    mutating func scalar(_ value: some CBORScalar) -> Content { .scalar(piece { value.write(into: &$0) }) }

    mutating func bytes(_ bytes: [UInt8]) -> Content {
        .scalar(
            piece {
                $0.appendHead(CBOR.Major.bytes, UInt64(bytes.count))
                $0.append(contentsOf: bytes[...])
            })
    }

    mutating func list(_ values: [some CBORScalar]) -> Content {
        if values.isEmpty { return .list(Members()) }
        return .scalars(
            piece {
                $0.appendHead(CBOR.Major.list, UInt64(values.count))
                for value in values { value.write(into: &$0) }
            })
    }

    // MARK: Compacting

    /// Compacts a finished value of plain data, which is all that was added since the mark.
    ///
    /// - Parameter depth: The number of containers around the value.
    mutating func compacted(_ content: Content, since mark: Mark, depth: Int) -> Content {
        let memberCount = members.count - mark.memberCount
        // Each level copies the bytes again. In a deep value they must be few for each member, or the time would be quadratic.
        let bytesPerMember = depth < 16 ? 1 << 16 : 1 << 9
        guard memberCount > 0, pieces.count - mark.byteCount <= memberCount * bytesPerMember else { return content }
        return .scalar(replaceByFinalBytes(content, since: mark, depth: depth))
    }

    /// Replaces all that was added since the mark by the final bytes of its value, and returns their place.
    mutating func replaceByFinalBytes(_ content: Content, since mark: Mark, depth: Int) -> Range<Int> {
        var result = exchange(&spareResult, with: UniqueBuffer())
        move(content, since: mark, depth: depth, into: &result)
        let range = piece { $0.append(0..<result.count, of: result, discarding: true) }
        result.removeAll()
        spareResult = result
        return range
    }

    /// Compacts the value of a member, which is all that was added after it.
    mutating func compact(_ member: Int, depth: Int) {
        let mark = Mark(memberCount: member + 1, byteCount: members[member].key.upperBound)
        let content = compacted(members[member].content, since: mark, depth: depth)
        members[member].content = content
    }

    /// Lets the last element of a list share a member with those before it, if their final bytes are adjacent.
    ///
    /// The element must be finished. Older copies of `list` become invalid.
    mutating func joinLastElement(of list: inout Members) {
        guard list.last == members.count - 1 else { return }
        let last = members[list.last]
        let range: Range<Int>
        switch last.content {
        case .scalar(let bytes), .scalars(let bytes): range = bytes
        // An empty container has no bytes yet.
        case .list(let inner) where inner.count == 0: range = piece { $0.append(CBOR.Major.list) }
        case .map(let inner) where inner.count == 0, .dictionary(let inner) where inner.count == 0:
            range = piece { $0.append(CBOR.Major.map) }
        default: return
        }
        guard last.previous >= 0, case .elements(let earlier) = members[last.previous].content,
            earlier.upperBound == range.lowerBound
        else { return set(list.last, to: .elements(range)) }
        set(last.previous, to: .elements(earlier.lowerBound..<range.upperBound))
        _ = members.popLast()
        list.last = last.previous
    }

    /// Appends the final bytes of a value, and removes all that was added since the mark.
    mutating func move(_ content: Content, since mark: Mark, depth: Int, into bytes: inout UniqueBuffer<UInt8>) {
        var pending = exchange(&sparePending, with: UniqueBuffer())
        if depth + write(content, into: &bytes, pending: &pending, discards: true) > maximumDepth { isTooDeep = true }
        sparePending = pending
        removeAll(since: mark)
    }

    /// Removes all that was added since the mark.
    mutating func removeAll(since mark: Mark) {
        pieces.removeAll(from: mark.byteCount)
        members.removeAll(from: mark.memberCount)
        // The numbers of the removed members will be used again.
        keyIndexes = keyIndexes?.filter { $0.key < mark.memberCount }
    }

    /// Lends the pieces to a ``FieldWriter``, or takes them back.
    @inline(__always)
    mutating func exchangePieces(with bytes: inout UniqueBuffer<UInt8>) { swap(&pieces, &bytes) }

    /// Adds the collection that a sorter has got.
    mutating func collection(from sorter: inout EntrySorter) -> Content { .scalar(piece { sorter.finish(into: &$0) }) }

    // MARK: Writing

    private struct Pending {
        let member: Int
        let depth: Int
        let hasKey: Bool
    }

    /// Appends the final bytes of a value, or nothing if it has too many levels. Afterwards the draft must be reset.
    mutating func write(_ content: Content, into bytes: inout [UInt8]) throws {
        if isTooDeep { throw CBOR.TooDeep(maximumDepth: maximumDepth) }
        if case .scalar(let range) = content { return pieces.move(range, to: &bytes) }
        if case .map(let map) = content, map.count == 0 { return bytes.append(CBOR.Major.map) }
        var result = exchange(&spareResult, with: UniqueBuffer())
        var pending = exchange(&sparePending, with: UniqueBuffer())
        result.reserve(pieces.count + 2 * members.count)
        guard write(content, into: &result, pending: &pending, discards: true) <= maximumDepth else {
            throw CBOR.TooDeep(maximumDepth: maximumDepth)
        }
        // A large state is not in memory three times at once.
        if result.count > 1 << 20 {
            pieces = UniqueBuffer()
            members = UniqueBuffer()
        }
        result.move(0..<result.count, to: &bytes)
        result.removeAll()
        spareResult = result
        sparePending = pending
    }

    /// The final bytes of a part. The draft can be used on.
    func finalBytes(of content: Content) -> [UInt8] {
        var result = UniqueBuffer<UInt8>()
        var pending = UniqueBuffer<Pending>()
        _ = write(content, into: &result, pending: &pending)
        var bytes: [UInt8] = []
        result.copy(0..<result.count, to: &bytes)
        return bytes
    }

    /// Returns the number of levels.
    ///
    /// - Parameters:
    ///   - pending: The members that are still to be written, the next one last. Empty before and after.
    ///   - discards: Whether the pieces of the value are never read again.
    private func write(
        _ content: Content, into bytes: inout UniqueBuffer<UInt8>, pending: inout UniqueBuffer<Pending>,
        discards: Bool = false
    ) -> Int {
        var (content, depth, deepest) = (content, 1, 1)
        while true {
            switch content {
            case .scalar(let range), .elements(let range): bytes.append(range, of: pieces, discarding: discards)
            case .scalars(let range):
                bytes.append(range, of: pieces, discarding: discards)
                deepest = max(deepest, depth + 1)
            case .list(let list):
                push(list, depth: depth + 1, hasKeys: false, onto: &pending)
                bytes.appendHead(CBOR.Major.list, UInt64(list.count))
            case .map(let map), .dictionary(let map):
                let start = pending.count
                push(map, depth: depth + 1, hasKeys: true, onto: &pending)
                if map.count > 1 {
                    let hasEqualKeys = sortByKey(&pending, from: start)
                    if case .map = content, hasEqualKeys || !hasOnlyASCIIKeys { dropReplaced(&pending, from: start) }
                }
                bytes.appendHead(CBOR.Major.map, UInt64(pending.count - start))
            }
            guard let next = pending.popLast() else { return deepest }
            let member = members[next.member]
            (content, depth, deepest) = (member.content, next.depth, max(deepest, next.depth))
            guard next.hasKey else { continue }
            bytes.appendHead(CBOR.Major.text, UInt64(member.key.count))
            if case .scalar(let range) = content, range.lowerBound == member.key.upperBound {
                content = .scalar(member.key.lowerBound..<range.upperBound)
            } else {
                bytes.append(member.key, of: pieces)
            }
        }
    }

    private func push(_ container: Members, depth: Int, hasKeys: Bool, onto pending: inout UniqueBuffer<Pending>) {
        var member = container.last
        while member >= 0 {
            pending.append(Pending(member: member, depth: depth, hasKey: hasKeys))
            member = members[member].previous
        }
    }

    /// Sorts in descending order, and returns whether two keys have the same bytes.
    private func sortByKey(_ pending: inout UniqueBuffer<Pending>, from start: Int) -> Bool {
        var hasEqualKeys = false
        guard pending.count - start <= 16 else {
            var all = (start..<pending.count).map { (key: members[pending[$0].member].key, pending: pending[$0]) }
            all.sort {
                let order = pieces.compare($0.key, $1.key)
                if order == 0 { hasEqualKeys = true }
                return order > 0
            }
            for place in all.indices { pending[start + place] = all[place].pending }
            return hasEqualKeys
        }
        // Insertion sort, which saves the array for most structs.
        for next in start + 1..<pending.count {
            let moved = pending[next]
            let key = members[moved.member].key
            var place = next
            while place > start {
                let order = pieces.compare(key, members[pending[place - 1].member].key)
                if order == 0 { hasEqualKeys = true }
                if order <= 0 { break }
                pending[place] = pending[place - 1]
                place -= 1
            }
            pending[place] = moved
        }
        return hasEqualKeys
    }

    /// Keys are compared as strings here, so different bytes can be equal.
    private func dropReplaced(_ pending: inout UniqueBuffer<Pending>, from start: Int) {
        var named: [(name: String, pending: Pending)] = []
        while pending.count > start, let next = pending.popLast() {
            named.append((pieces.text(members[next.member].key), next))
        }
        let latest = Dictionary(named.map { ($0.name, $0.pending.member) }, uniquingKeysWith: max)
        for (name, next) in named.reversed() where latest[name] == next.member { pending.append(next) }
    }
}
