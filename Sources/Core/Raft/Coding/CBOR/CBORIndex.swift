/// Bytes that are known to be one value, and a token for each value in them, in their order.
///
/// All bytes are checked before a type reads any, so the verdict does not depend on which fields it asks for. Time and memory
/// are linear in the number of bytes. A token is larger than most fields, so those of a large value are made again when they are
/// read: see ``TokenPages``.
struct CBORIndex: ~Copyable {
    enum Token {
        case null
        case bool(Bool)
        /// Zero or above.
        case unsigned(UInt64)
        /// `-1 - value`.
        case negative(UInt64)
        case float(Float)
        case double(Double)
        case bytes(Range<Int>)
        /// Valid UTF-8. It becomes a string only if a type asks for it.
        case text(Range<Int>)
        /// The tokens of the elements follow, up to `end`.
        case list(count: Int, end: Int)
        /// The tokens of keys and values follow in turn, up to `end`.
        ///
        /// - Parameter isOrdered: The keys are short, ASCII and ascend strictly, so no two are equal as strings.
        case map(count: Int, end: Int, isOrdered: Bool)

        /// The number of values in the one with this token, at any depth.
        @inline(__always)
        func innerCount(at place: Int) -> Int {
            switch self {
            case .list(_, let end), .map(_, let end, _): end - place - 1
            default: 0
            }
        }
    }

    /// The tokens, by their places.
    struct Tokens: ~Copyable {
        /// All tokens of a small value. For a large one, those of the page that is being scanned, and none afterwards.
        fileprivate var buffer = UniqueBuffer<Token>()
        fileprivate var pages: TokenPages?

        /// How many tokens are in memory at most.
        var capacity: Int { buffer.capacity + (pages?.capacity ?? 0) }

        @inline(__always)
        subscript(place: Int) -> Token {
            UInt(bitPattern: place) < UInt(bitPattern: buffer.count) ? buffer[place] : paged(place)
        }

        /// Lends consecutive tokens. The index must not be loaded meanwhile.
        @inline(__always)
        func withTokens<Value>(at places: Range<Int>, _ body: (UnsafeBufferPointer<Token>) throws -> Value) rethrows
            -> Value
        {
            if places.upperBound <= buffer.count { return try body(buffer.part(places)) }
            return try copy(places).withUnsafeBufferPointer(body)
        }

        @inline(never)
        private func copy(_ places: Range<Int>) -> [Token] { places.map { paged($0) } }

        @inline(never)
        private func paged(_ place: Int) -> Token { pages!.token(at: place) }
    }

    /// A value of more bytes has its tokens in pages.
    static var maximumUnpagedBytes: Int { 256 << 10 }

    // No property is a `let`: Swift 6.2.3 would then refuse the mutating call in the initializer.
    private(set) var bytes: ArraySlice<UInt8> = []
    private(set) var tokens = Tokens()
    /// The place of the first token in the buffer.
    private var firstPlace = 0
    /// The number of tokens at which the buffer is emptied.
    private var pageSize = Int.max
    private var offset = 0
    private var end = 0
    private(set) var maximumDepth = 0

    /// An index of nothing, to be loaded.
    init() {}

    /// - Throws: as ``load(_:maximumDepth:readsAllForms:)``.
    init(_ bytes: ArraySlice<UInt8>, maximumDepth: Int) throws { try load(bytes, maximumDepth: maximumDepth) }

    /// - Throws: ``CBOR/Malformed`` unless the bytes are exactly one value, and ``CBOR/TooDeep``.
    mutating func load(_ bytes: ArraySlice<UInt8>, maximumDepth: Int, readsAllForms: Bool = true) throws {
        do { try scanAll(bytes, maximumDepth: maximumDepth) } catch {
            guard readsAllForms, (error as? CBOR.Malformed)?.mayBeOtherForm == true else { throw error }
            try scanAll(CBORRewriter.rewrite(bytes, maximumDepth: maximumDepth), maximumDepth: maximumDepth)
        }
    }

    private mutating func scanAll(_ bytes: ArraySlice<UInt8>, maximumDepth: Int) throws {
        self.bytes = bytes
        offset = bytes.startIndex
        end = bytes.endIndex
        self.maximumDepth = maximumDepth
        tokens.buffer.removeAll()
        firstPlace = 0
        let isPaged = bytes.count > Self.maximumUnpagedBytes
        pageSize = isPaged ? TokenPages.pageSize : .max
        tokens.pages = isPaged ? TokenPages(bytes) : nil
        try bytes.withIndexedBytes { _ = try scan($0, depth: 0, followedBy: 0) }
        if isPaged { tokens.buffer.removeAll() }
        guard restCount == 0 else { throw CBOR.Malformed(description: "\(restCount) bytes follow the value") }
    }

    /// Releases the bytes, which may be a slice of a whole batch.
    mutating func unload() {
        bytes = []
        tokens.pages = nil
    }

    // MARK: Pages

    /// Makes the tokens of a page again, from bytes that were checked.
    ///
    /// - Parameter spanning: By their places, the containers that end in a later page.
    static func page(of bytes: ArraySlice<UInt8>, firstPlace: Int, spanning: [Int: Token]) -> UniqueBuffer<Token> {
        var index = CBORIndex()
        index.bytes = bytes
        index.offset = bytes.startIndex
        index.end = bytes.endIndex
        index.maximumDepth = .max
        index.firstPlace = firstPlace
        index.tokens.buffer.reserve(TokenPages.pageSize)
        do { try bytes.withIndexedBytes { try index.scanPage($0, spanning: spanning) } } catch {
            preconditionFailure("bytes that were checked are malformed: \(error)")
        }
        return exchange(&index.tokens.buffer, with: UniqueBuffer())
    }

    private mutating func scanPage(_ all: IndexedBytes, spanning: [Int: Token]) throws {
        while restCount > 0 {
            let first = all[offset]
            if first & 0xE0 == CBOR.Major.list || first & 0xE0 == CBOR.Major.map, let token = spanning[nextPlace] {
                offset += 1
                _ = try argument(of: first, in: all)
                tokens.buffer.append(token)
            } else {
                try scan(all, depth: 0, followedBy: 0)
            }
        }
    }

    @inline(never)
    private mutating func beginPage() {
        tokens.pages?.beginPage(at: offset)
        firstPlace = nextPlace
        tokens.buffer.removeAll()
    }

    /// Sets the token of a container whose members have been scanned.
    @inline(__always)
    private mutating func close(_ token: Token, at place: Int) {
        if place >= firstPlace {
            tokens.buffer[place - firstPlace] = token
        } else {
            tokens.pages?.keep(token, at: place)
        }
    }

    // MARK: Reading

    /// The place of the token that follows a value and all in it.
    func place(after place: Int) -> Int {
        switch tokens[place] {
        case .list(_, let end), .map(_, let end, _): end
        default: place + 1
        }
    }

    /// Maps the places of the elements of a list, or of the keys of a map. A key's value is at the next place.
    func members<Value>(of place: Int, _ transform: (Int) -> Value) -> [Value] {
        let keyCount = if case .map = tokens[place] { 1 } else { 0 }
        let end = self.place(after: place)
        var (values, member) = ([Value](), place + 1)
        while member < end {
            values.append(transform(member))
            member = self.place(after: member + keyCount)
        }
        return values
    }

    @inline(__always)
    func key(at place: Int) -> String { String(tokens[place], in: self) ?? "" }

    @inline(__always)
    func text(_ range: Range<Int>) -> String { bytes.withIndexedBytes { String(decoding: $0[range], as: UTF8.self) } }

    /// Nil unless there is a map at the place.
    func keys(of place: Int) -> [String]? {
        if case .map = tokens[place] { members(of: place) { key(at: $0) } } else { nil }
    }

    /// Searches a map from its start, and returns the place of the first key that equals a name as a string.
    func place(ofKey name: String, in map: Int) -> Int? {
        guard case .map(_, let end, let isOrdered) = tokens[map] else { return nil }
        // ASCII texts are equal only if their bytes are.
        if isOrdered {
            var name = name
            if let found = name.withUTF8({ place(ofBytes: $0, from: map + 1, to: end) }) { return found }
            if name.withUTF8(\.isASCII) { return nil }
        }
        var key = map + 1
        while key < end {
            if self.key(at: key) == name { return key }
            key = place(after: key + 1)
        }
        return nil
    }

    @inline(__always)
    private func place(ofBytes name: UnsafeBufferPointer<UInt8>, from first: Int, to end: Int) -> Int? {
        bytes.withIndexedBytes { all in
            var key = first
            while key < end {
                if case .text(let range) = tokens[key], all[range].hasSameBytes(as: name) { return key }
                key = place(after: key + 1)
            }
            return nil
        }
    }

    // MARK: Scanning

    private var restCount: Int { end - offset }
    private var nextPlace: Int { firstPlace + tokens.buffer.count }

    /// Adds the tokens of one value.
    ///
    /// - Parameter laterCount: how many more values the enclosing lists have announced.
    /// - Returns: where the value's text is, if it is short ASCII text.
    @discardableResult @inline(__always)
    private mutating func scan(_ all: IndexedBytes, depth: Int, followedBy laterCount: Int) throws -> Range<Int>? {
        guard depth < maximumDepth else { throw CBOR.TooDeep(maximumDepth: maximumDepth) }
        if tokens.buffer.count == pageSize { beginPage() }
        let first = all[try take(1).lowerBound]
        switch first & 0xE0 {
        case CBOR.Major.unsigned: tokens.buffer.append(.unsigned(try argument(of: first, in: all)))
        case CBOR.Major.negative: tokens.buffer.append(.negative(try argument(of: first, in: all)))
        case CBOR.Major.bytes: tokens.buffer.append(.bytes(try take(argument(of: first, in: all))))
        case CBOR.Major.text: return try scanText(all, take(argument(of: first, in: all)))
        case CBOR.Major.list:
            try scanList(all, count: argument(of: first, in: all), depth: depth, followedBy: laterCount)
        case CBOR.Major.map: try scanMap(all, count: argument(of: first, in: all), depth: depth, followedBy: laterCount)
        default: tokens.buffer.append(try simple(first, in: all))
        }
        return nil
    }

    @inline(__always)
    private mutating func scanText(_ all: IndexedBytes, _ range: Range<Int>) throws -> Range<Int>? {
        let isASCII = all[range].isASCII
        guard isASCII || bytes.text(at: range) != nil else {
            throw CBOR.Malformed(description: "text that is not UTF-8")
        }
        tokens.buffer.append(.text(range))
        return isASCII && range.count <= 256 ? range : nil
    }

    @inline(never)
    private mutating func scanList(_ all: IndexedBytes, count: UInt64, depth: Int, followedBy laterCount: Int) throws {
        // Each value has at least one byte, so all levels together reserve no more tokens than there are bytes.
        guard let count = Int(exactly: count), count <= restCount - laterCount else {
            throw CBOR.Malformed(description: "lists announce more values than fit into \(restCount) bytes")
        }
        let place = nextPlace
        tokens.buffer.append(.null)
        if count < pageSize { tokens.buffer.reserve(count) }
        for rest in (0..<count).reversed() { try scan(all, depth: depth + 1, followedBy: laterCount + rest) }
        close(.list(count: count, end: nextPlace), at: place)
    }

    @inline(never)
    private mutating func scanMap(_ all: IndexedBytes, count: UInt64, depth: Int, followedBy laterCount: Int) throws {
        let place = nextPlace
        tokens.buffer.append(.null)
        var (isOrdered, previous) = (true, Range<Int>?.none)
        for _ in 0..<count {
            let keyOffset = offset
            let key = try scan(all, depth: depth + 1, followedBy: laterCount)
            guard key != nil || all[keyOffset] & 0xE0 == CBOR.Major.text else {
                throw CBOR.Malformed(description: "a key that is no text", mayBeOtherForm: true)
            }
            if let key, previous.map({ all[$0].compare(to: all[key]) < 0 }) ?? true {
                previous = key
            } else {
                isOrdered = false
            }
            try scan(all, depth: depth + 1, followedBy: laterCount)
        }
        close(.map(count: Int(count), end: nextPlace, isOrdered: isOrdered), at: place)
    }

    private mutating func simple(_ first: UInt8, in all: IndexedBytes) throws -> Token {
        switch first {
        case CBOR.Simple.no: return .bool(false)
        case CBOR.Simple.yes: return .bool(true)
        case CBOR.Simple.null: return .null
        default: break
        }
        let bits = try argument(of: first, in: all)
        switch first {
        case CBOR.Simple.float: return .float(Float(bitPattern: UInt32(bits)))
        case CBOR.Simple.double: return .double(Double(bitPattern: bits))
        default: throw CBOR.Malformed(description: "byte \(first) begins no value", mayBeOtherForm: true)
        }
    }

    /// Reads the number of a head. Longer forms than necessary are accepted.
    @inline(__always)
    private mutating func argument(of first: UInt8, in all: IndexedBytes) throws -> UInt64 {
        let mark = first & 31
        if mark < 24 { return UInt64(mark) }
        guard mark < 28 else {
            throw CBOR.Malformed(description: "byte \(first) begins no value", mayBeOtherForm: true)
        }
        var value: UInt64 = 0
        for byte in all[try take(1 << UInt64(mark - 24))] { value = value << 8 | UInt64(byte) }
        return value
    }

    @inline(__always)
    private mutating func take(_ count: UInt64) throws -> Range<Int> {
        guard count <= UInt64(restCount) else { throw tooFew(for: count) }
        let start = offset
        offset += Int(count)
        return start..<offset
    }

    private func tooFew(for count: UInt64) -> CBOR.Malformed {
        CBOR.Malformed(description: "\(count) bytes announced, \(restCount) left")
    }
}
