/// Decodes one value of a ``CBORIndex``.
final class CBORDecoder: Decoder {
    typealias Token = CBORIndex.Token

    /// When bytes are read as before ``ClusterVersion/exactCoding``.
    enum Leniency {
        case never, afterFailure, always
    }

    /// What all decoders of a value share.
    final class Whole {
        @exclusivity(unchecked) var index = CBORIndex()
        @exclusivity(unchecked) fileprivate var pool: CoderPool<CBORDecoder>
        fileprivate var attempt = DirectAttempt()
        /// Whether keys that the type does not have are an error. A member with an older program would otherwise apply a command
        /// without its new field, and its state would silently differ from that of the others.
        fileprivate var isStrict = false
        fileprivate var isLenient = false
        /// Whether a lenient decoder would have given another answer.
        fileprivate var hasMetDifference = false
        /// The decoders that have met unknown keys. A later step of reading may still ask for them.
        fileprivate var suspects: [CBORDecoder] = []
        /// Set while a snapshot is verified.
        fileprivate var originals: LargeCollections?
        fileprivate var refusal: DecodingError? {
            suspects.first { $0.state.unknownKeys?.isEmpty == false }?.unknownKeyError
        }

        fileprivate init(isPooled: Bool) { pool = CoderPool(isOpen: isPooled) }

        /// Call it only where the answer makes a difference.
        fileprivate func choosesLenientAnswer() -> Bool {
            hasMetDifference = true
            return isLenient
        }

        @inline(__always)
        fileprivate func decoder(_ token: Token, place: Int, in outer: CBORDecoder?, at step: CodingStep) -> CBORDecoder
        {
            let decoder = pool.take { CBORDecoder(self, isPooled: $0) }
            decoder.state = State(token: token, place: place, outer: outer, step: step, lastFound: place + 1)
            return decoder
        }

        /// Whether to begin with a ``DirectAttempt``. Large values need the decoder, which bounds their memory.
        @inline(__always)
        fileprivate func attempts(_ form: DirectForm, _ token: Token, place: Int) -> Bool {
            form.exists && attempt.isWorthwhile && token.innerCount(at: place) < LargeCollections.minimumCount
        }

        /// Reads a value directly, or else with `conformance`.
        @inline(__always)
        fileprivate func value<Value: Decodable>(at place: Int, in form: DirectForm, or conformance: () throws -> Value)
            throws -> Value
        {
            let suspectCount = suspects.count
            let hadMetDifference = hasMetDifference
            do { return try FieldReader.read(at: place, in: form, of: self) } catch {
                suspects.removeLast(suspects.count - suspectCount)
                hasMetDifference = hadMetDifference
            }
            attempt.failureCount += 1
            defer { attempt.failureCount -= 1 }
            return try conformance()
        }
    }

    /// Keeps a `Whole` with a pool for a thread.
    private final class Spare {
        let whole = Whole(isPooled: true)
        deinit { whole.pool.close { $0.containers = nil } }
    }

    /// All that a decoder knows about its value.
    private struct State {
        var token = Token.null
        /// Of the token in the index. It has no meaning for a scalar.
        var place = 0
        var outer: CBORDecoder?
        var step = CodingStep.unnamed
        /// The type whose `init(from:)` got this decoder; nil for that of a nested container.
        var reader: Any.Type?
        /// The place of the key that was found last.
        var lastFound = 0
        /// The keys of a map that no type has known so far. Nil as long as none has looked at them.
        var unknownKeys: Set<String>?
        /// The places of the keys of a large map, once a search has needed them.
        var keyPlaces: [String: Int]?
    }

    private static let spares = ThreadSpare<Spare>()
    /// An index with more tokens is not kept for the next value.
    private static let maximumSpareTokens = 1024

    private let whole: Whole
    /// Nil unless the decoder is in a pool.
    private var containers: ContainerCache?
    @exclusivity(unchecked) private var state = State()

    private var token: Token { state.token }
    private var place: Int { state.place }

    var codingPath: [any CodingKey] {
        whole.attempt.notePathIsRead()
        return sequence(first: self) { $0.state.outer }.compactMap { $0.state.step.key }.reversed()
    }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    private init(_ whole: Whole, isPooled: Bool) {
        self.whole = whole
        containers = isPooled ? ContainerCache() : nil
    }

    /// - Parameters:
    ///   - isStrict: Whether a field that the type does not have is an error.
    ///   - originals: The collections from which the bytes were encoded, if the value is decoded only to verify them.
    static func decode<Value: Decodable>(
        _ type: Value.Type, from bytes: ArraySlice<UInt8>, maximumDepth: Int, isStrict: Bool,
        leniency: Leniency = .never, originals: LargeCollections? = nil
    ) throws -> Value {
        let spare = TypeForm(of: type).isPlainData ? spares.take() ?? Spare() : nil
        defer { extendLifetime(spare) }
        let whole = spare?.whole ?? Whole(isPooled: false)
        try whole.index.load(bytes, maximumDepth: maximumDepth, readsAllForms: leniency != .always)
        whole.isStrict = isStrict
        whole.isLenient = leniency == .always
        whole.hasMetDifference = false
        if let originals { whole.originals = originals }
        let value: Value
        do { value = try decode(type, in: whole) } catch {
            guard leniency == .afterFailure, whole.hasMetDifference else { throw error }
            return try decode(
                type, from: bytes, maximumDepth: maximumDepth, isStrict: isStrict, leniency: .always,
                originals: originals)
        }
        // After an error the decoders are not used again, because the error may hold one.
        if let spare, whole.index.tokens.capacity <= maximumSpareTokens {
            whole.pool.usedCount = 0
            whole.index.unload()
            spares.keep(spare)
        }
        return value
    }

    @inline(__always)
    private static func decode<Value: Decodable>(_ type: Value.Type, in whole: Whole) throws -> Value {
        // The usual replies need a decoder only for an error.
        if type == Int.self, let value = Int(whole.index.tokens[0], in: whole.index) { return exactCast(value) }
        if type == Bool.self, let value = Bool(whole.index.tokens[0], in: whole.index) { return exactCast(value) }
        if type == String.self, let value = String(whole.index.tokens[0], in: whole.index) { return exactCast(value) }
        // The suspects refer to the whole, and a value may keep its decoder.
        defer { (whole.isStrict, whole.suspects, whole.originals) = (false, [], nil) }
        let value: Value
        do {
            value = try Self.value(type, whole.index.tokens[0], place: 0, of: whole, in: nil, at: .unnamed)
        } catch {
            // An unknown field explains best why a newer value cannot be read, for example a new case of an enumeration.
            throw whole.refusal ?? error
        }
        if !whole.suspects.isEmpty { try checkUnknownKeys(of: value, in: whole) }
        return value
    }

    /// Throws unless the value has kept each field that one of its decoders did not know.
    ///
    /// A type may try several types for a field, look at a part of it first, or write a computed field. Nothing is lost then,
    /// which shows when the value is encoded again.
    @inline(never)
    private static func checkUnknownKeys(of value: some Decodable, in whole: Whole) throws {
        guard whole.suspects.contains(where: { $0.state.unknownKeys?.isEmpty == false }) else { return }
        // The originals would show fields that decoding has lost.
        if whole.originals != nil, let refusal = whole.refusal { throw refusal }
        if let kept = KeptFields(of: value, decodedFrom: whole.index) {
            for suspect in whole.suspects {
                suspect.state.unknownKeys = suspect.state.unknownKeys?.filter {
                    !kept.contains($0, ofMapAt: suspect.place)
                }
            }
        }
        if let refusal = whole.refusal { throw refusal }
    }

    // MARK: Values

    private func inner(_ token: Token, place: Int, at step: CodingStep) -> CBORDecoder {
        whole.decoder(token, place: place, in: self, at: step)
    }

    /// Decodes a value within this one. The usual scalars and their arrays need a decoder of their own only for an error.
    @inline(__always)
    private func member<Value: Decodable>(
        _ type: Value.Type, _ token: Token, place: Int, at step: @autoclosure () -> CodingStep
    ) throws -> Value {
        if type == Int.self, let value = Int(token, in: whole.index) { return exactCast(value) }
        if type == String.self, let value = String(token, in: whole.index) { return exactCast(value) }
        if type == Bool.self, let value = Bool(token, in: whole.index) { return exactCast(value) }
        if type == UInt64.self, let value = UInt64(token, in: whole.index) { return exactCast(value) }
        if type == Int64.self, let value = Int64(token, in: whole.index) { return exactCast(value) }
        if type == UInt32.self, let value = UInt32(token, in: whole.index) { return exactCast(value) }
        if type == Int32.self, let value = Int32(token, in: whole.index) { return exactCast(value) }
        if type == Double.self, let value = Double(token, in: whole.index) { return exactCast(value) }
        if type == Float.self, let value = Float(token, in: whole.index) { return exactCast(value) }
        // Verifying makes no copy of a large list.
        if case .list(let count, _) = token, count < LargeCollections.minimumCount || whole.originals == nil {
            if type == [Int].self, let values: [Int] = scalars(token, place: place) { return exactCast(values) }
            if type == [String].self, let values: [String] = scalars(token, place: place) { return exactCast(values) }
            if type == [UInt64].self, let values: [UInt64] = scalars(token, place: place) { return exactCast(values) }
        }
        return try Self.value(type, token, place: place, of: whole, in: self, at: step())
    }

    @inline(__always)
    private static func value<Value: Decodable>(
        _ type: Value.Type, _ token: Token, place: Int, of whole: Whole, in outer: CBORDecoder?,
        at step: @autoclosure () -> CodingStep
    ) throws -> Value {
        let form = TypeForm(of: type)
        func conformance() throws -> Value {
            let usedCount = whole.pool.usedCount
            let value = try whole.decoder(token, place: place, in: outer, at: step()).value(type, in: form)
            if form.isPlainData, whole.suspects.isEmpty { whole.pool.usedCount = usedCount }
            return value
        }
        // An element of bytes has no token of its own.
        guard whole.attempts(form.direct, token, place: place), outer?.isBytes != true else { return try conformance() }
        return try whole.value(at: place, in: form.direct, or: conformance)
    }

    /// Decodes a field that a ``FieldReader`` cannot read itself.
    static func field<Value: Decodable>(at place: Int, of whole: Whole) throws -> Value {
        try whole.attempt.beginField()
        defer { whole.attempt.isInField = false }
        let suspectCount = whole.suspects.count
        let value = try value(Value.self, whole.index.tokens[place], place: place, of: whole, in: nil, at: .unnamed)
        // The error for an unknown key needs its path.
        guard !whole.attempt.isVoid, whole.suspects.count == suspectCount else { throw DirectAttempt.GaveUp() }
        return value
    }

    private var isBytes: Bool { if case .bytes = token { true } else { false } }

    private func scalars<Scalar: CBORScalar>(_ token: Token, place: Int) -> [Scalar]? {
        guard case .list(let count, let end) = token, end == place + 1 + count else { return nil }
        var scalars: [Scalar] = []
        scalars.reserveCapacity(count)
        for place in place + 1..<end {
            guard let scalar = Scalar(whole.index.tokens[place], in: whole.index) else { return nil }
            scalars.append(scalar)
        }
        return scalars
    }

    /// Decodes this value as another type.
    private func single<Value: Decodable>(_ type: Value.Type) throws -> Value {
        let form = TypeForm(of: type)
        // A map must pass `checkKeys`, because another type may have read it with other keys. An integer may be an element
        // of bytes, and a null may stand for a missing key, so the index need not have them.
        switch token {
        case .text, .bytes, .list, .double:
            guard whole.attempts(form.direct, token, place: place) else { break }
            return try whole.value(at: place, in: form.direct) { try value(type, in: form) }
        default: break
        }
        return try value(type, in: form)
    }

    private func value<Value: Decodable>(_ type: Value.Type, in form: TypeForm) throws -> Value {
        if type == [UInt8].self { return exactCast(Array(try bytes(type))) }
        if case .data(let data) = form.direct { return try self.data(data) }
        guard let collection = form.collection else { return try own(type) }
        if token.innerCount(at: place) >= LargeCollections.minimumCount { return try large(type, collection) }
        // An array's own `init(from:)` would reach each element through an existential container.
        guard collection.isArray, case .list = token else { return try own(type) }
        state.reader = type
        return try self.collection(collection)
    }

    @inline(never)
    private func large<Value: Decodable>(_ type: Value.Type, _ collection: any LargeCollection.Type) throws -> Value {
        state.reader = type
        let steps = sequence(first: self) { $0.state.outer }.lazy.map(\.state.step)
        if let original = whole.originals?.collection(of: type, at: steps) {
            return try collection.decodeAndForgetElements(from: self) ? original : own(type)
        }
        return memberCount >= LargeCollections.minimumCount ? try self.collection(collection) : try own(type)
    }

    /// - Parameter type: the same as `Value`.
    private func collection<Value: Decodable, Same: LargeCollection>(_ type: Same.Type) throws -> Value {
        guard let collection = try Same.decode(from: self) else { return try own(Value.self) }
        return exactCast(collection)
    }

    /// The elements of a list, without the existential of an unkeyed container.
    struct Elements {
        fileprivate let decoder: CBORDecoder
        fileprivate var place: Int
        let count: Int

        /// Call it for each position in turn.
        @inline(__always)
        mutating func decode<Element: Decodable>(_ type: Element.Type, at position: Int) throws -> Element {
            defer { place = decoder.whole.index.place(after: place) }
            return try decoder.member(type, decoder.whole.index.tokens[place], place: place, at: .position(position))
        }
    }

    /// Nil unless the value is a list.
    var elements: Elements? {
        if case .list(let count, _) = token { Elements(decoder: self, place: place + 1, count: count) } else { nil }
    }

    /// Of a list or a map.
    var memberCount: Int {
        switch token {
        case .list(let count, _), .map(let count, _, _): count
        default: 0
        }
    }

    /// Decodes the entries of a map, with no list of its keys.
    ///
    /// - Parameter visit: Returns false to give up.
    /// - Returns: False if only the dictionary's own `init(from:)` can tell the result or the error.
    func forEachEntry<Key, Value: Decodable>(
        key makeKey: (String) -> Key?, value type: Value.Type, _ visit: (Key, Value) -> Bool
    ) throws -> Bool {
        guard case .map(_, let end, let isOrdered) = token else { return false }
        let suspectCount = whole.suspects.count
        var place = place + 1
        while place < end {
            let name = whole.index.key(at: place)
            guard let key = makeKey(name) else { break }
            let value: Value
            do {
                value = try member(type, whole.index.tokens[place + 1], place: place + 1, at: .key(name.codingKey))
            } catch {
                // A dictionary meets the keys in their order as strings, and reports the first fault.
                if isOrdered { throw error }
                break
            }
            guard isOrdered || whole.suspects.count == suspectCount, visit(key, value) else { break }
            place = whole.index.place(after: place + 1)
        }
        guard place == end else {
            whole.suspects.removeLast(whole.suspects.count - suspectCount)
            return false
        }
        if whole.isStrict { note(unknownKeys: []) }
        return true
    }

    /// Decodes each key and value of a list of pairs, and keeps none. Returns false for anything else.
    func decodeAndForgetPairs<Key: Decodable & Hashable>(_: Key.Type, _ type: (some Decodable).Type) throws -> Bool {
        guard case .list(let count, let end) = token, count.isMultiple(of: 2) else { return false }
        var place = place + 1
        while place < end {
            let key = try member(Key.self, whole.index.tokens[place], place: place, at: .unnamed)
            place = whole.index.place(after: place)
            _ = try member(type, whole.index.tokens[place], place: place, at: .entry(of: key))
            place = whole.index.place(after: place)
        }
        return true
    }

    @inline(__always)
    private func own<Value: Decodable>(_: Value.Type) throws -> Value {
        state.reader = Value.self
        let value = try Value(from: self)
        // A type without properties never looks at the keys.
        if case .map(1..., _, _) = token, whole.isStrict, state.unknownKeys == nil { note(unknownKeys: Set(allKeys)) }
        return value
    }

    /// - Parameter type: the same as `Value`.
    private func data<Value>(_ type: (some RangeReplaceableCollection<UInt8>).Type) throws -> Value {
        if case .list = token, !whole.choosesLenientAnswer() { throw mismatch(type) }
        return try bytes(type).withUnsafeBufferPointer { FoundationTypes.data(type, from: $0) }
    }

    /// Reads bytes in either form, because `[UInt8].encode(to:)` writes a list.
    private func bytes(_ type: Any.Type) throws -> ArraySlice<UInt8> {
        if case .bytes(let range) = token { return whole.index.bytes[range] }
        guard let bytes: [UInt8] = scalars(token, place: place) else { throw mismatch(type) }
        return bytes[...]
    }

    private func scalar<Scalar: CBORScalar>(_ type: Scalar.Type) throws -> Scalar {
        if let value = Scalar(token, in: whole.index) { return value }
        switch token {
        case .unsigned, .negative:
            guard type is any BinaryInteger.Type else { break }
            throw DecodingError.dataCorrupted(
                .init(codingPath: codingPath, debugDescription: "the number does not fit in \(type)"))
        default: break
        }
        throw mismatch(type)
    }

    private func mismatch(_ type: Any.Type) -> DecodingError {
        let found =
            switch token {
            case .null: "null"
            case .bool: "a Boolean"
            case .unsigned, .negative: "an integer"
            case .float, .double: "a floating-point number"
            case .bytes: "bytes"
            case .text: "text"
            case .list: "a list"
            case .map: "keys and values"
            }
        let context = DecodingError.Context(
            codingPath: codingPath, debugDescription: "\(type) expected, found \(found)")
        // As in `JSONDecoder`, which makes this exception.
        if case .null = token, type != Bool.self, !whole.choosesLenientAnswer() { return .valueNotFound(type, context) }
        return .typeMismatch(type, context)
    }

    // MARK: Keys

    /// Returns the place of a key's value. Keys are compared as strings, and the first of equal ones counts.
    private func find(_ name: String) -> Int? {
        guard case .map(let count, let end, let isOrdered) = token else { return nil }
        guard count > 16 else { return whole.index.place(ofKey: name, in: place).map { $0 + 1 } }
        // A dictionary asks for its keys in their order.
        if isOrdered {
            if whole.index.key(at: state.lastFound) == name { return state.lastFound + 1 }
            let next = whole.index.place(after: state.lastFound + 1)
            if next < end, whole.index.key(at: next) == name {
                state.lastFound = next
                return next + 1
            }
        }
        if state.keyPlaces == nil {
            let places = whole.index.members(of: place) { (whole.index.key(at: $0), $0) }
            state.keyPlaces = Dictionary(places) { first, _ in first }
        }
        return state.keyPlaces?[name].map { $0 + 1 }
    }

    private var allKeys: [String] { whole.index.keys(of: place) ?? [] }

    /// Each key once.
    private var sortedKeys: [String] {
        if case .map(_, _, isOrdered: true) = token { allKeys } else { Set(allKeys).sorted() }
    }

    /// Not inlined, because the caller would then look up the optional type for every value.
    @inline(never)
    private static func isKey<Key: CodingKey>(_ name: String, of _: Key.Type) -> Bool { Key(stringValue: name) != nil }

    private func checkKeys<Key: CodingKey>(against type: Key.Type, _ cached: CachedContainer?) {
        guard case .map(let count, let end, _) = token, count > 0, state.unknownKeys?.isEmpty != true else { return }
        // The keys of a large map are data, and are unlikely to come again.
        let cached = count <= 32 ? cached : nil
        var names = Set<String>()
        var key = place + 1
        var cursor = 0
        whole.index.bytes.withIndexedBytes { all in
            while key < end, case .text(let range) = whole.index.tokens[key] {
                if cached?.knows(all[range], from: &cursor) != true {
                    let name = whole.index.text(range)
                    if Self.isKey(name, of: type) { cached?.learn(all[range]) } else { names.insert(name) }
                }
                key = whole.index.place(after: key + 1)
            }
        }
        note(unknownKeys: names)
    }

    /// A type may read its value in several steps, each with other keys. A key is unknown if it is in all of them.
    private func note(unknownKeys names: Set<String>) {
        if let earlier = state.unknownKeys {
            state.unknownKeys = earlier.filter(names.contains)
        } else {
            state.unknownKeys = names
            if !names.isEmpty { whole.suspects.append(self) }
        }
    }

    private var unknownKeyError: DecodingError? {
        guard let name = state.unknownKeys?.min() else { return nil }
        return .dataCorrupted(
            .init(
                codingPath: codingPath,
                debugDescription:
                    "this version of the program does not know the field \"\(name)\"; run the version that wrote it, or a later one"
            ))
    }

    // MARK: Containers

    func container<Key: CodingKey>(keyedBy _: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard case .map = token else { throw mismatch([String: Any].self) }
        let cached = containers?.entry(for: Key.self) { newCachedContainer(Key.self) }
        if whole.isStrict { checkKeys(against: Key.self, cached) }
        guard let cached else { return newContainer() }
        return unsafeDowncast(cached, to: TypedContainer<KeyedDecodingContainer<Key>>.self).get()
    }

    /// These two are not inlined, because the caller would then look up their types for every value.
    @inline(never)
    private func newContainer<Key: CodingKey>() -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Keyed(decoder: self))
    }

    @inline(never)
    private func newCachedContainer<Key: CodingKey>(_ keys: Key.Type) -> CachedContainer {
        TypedContainer<KeyedDecodingContainer<Key>>(newContainer(), keys: keys)
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        switch token {
        case .list: Unkeyed(decoder: self, place: place + 1)
        case .bytes where readerTakesBytes || whole.choosesLenientAnswer(): Unkeyed(decoder: self, place: place + 1)
        default: throw mismatch([Any].self)
        }
    }

    /// A `[UInt8]` is written as bytes, and its writer may read it element by element. But an enum may be trying whether its value
    /// is a list, and a collection of other numbers has not written these bytes.
    private var readerTakesBytes: Bool {
        func isByteArray(_ type: Any.Type) -> Bool {
            if let content = (type as? any StandardContainer.Type)?.contentType, isByteArray(content) { return true }
            if TypeField.Kind(of: type) == .tuple { return TypeField.all(of: type).contains { isByteArray($0.type) } }
            return type == [UInt8].self
        }
        let owner = sequence(first: self) { $0.state.outer }.first { $0.state.reader != nil }
        guard let reader = owner?.state.reader else { return false }
        if let collection = reader as? any StandardContainer.Type { return collection.contentType == UInt8.self }
        return TypeField.Kind(of: reader) != .enumeration || TypeField.all(of: reader).contains { isByteArray($0.type) }
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { Single(decoder: self) }

    private struct Keyed<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let decoder: CBORDecoder
        var codingPath: [any CodingKey] { decoder.codingPath }
        var allKeys: [Key] {
            // Each enum asks for this, and mostly has one key.
            if case .map(1, _, _) = decoder.token {
                guard let key = Key(stringValue: decoder.whole.index.key(at: decoder.place + 1)) else { return [] }
                return [key]
            }
            return decoder.sortedKeys.compactMap { Key(stringValue: $0) }
        }

        @inline(__always)
        private func place(of key: some CodingKey) throws -> Int {
            if let place = decoder.find(key.stringValue) { return place }
            throw decoder.missing(key)
        }

        private func inner(_ key: some CodingKey) throws -> CBORDecoder {
            let place = try place(of: key)
            return decoder.inner(decoder.whole.index.tokens[place], place: place, at: .key(key))
        }

        /// As in `JSONDecoder`, a missing key stands for null.
        private func innerOrNull(_ key: some CodingKey) throws -> CBORDecoder {
            guard decoder.find(key.stringValue) == nil, !decoder.whole.choosesLenientAnswer() else {
                return try inner(key)
            }
            return decoder.inner(.null, place: 0, at: .key(key))
        }

        func contains(_ key: Key) -> Bool { decoder.find(key.stringValue) != nil }
        func decode(_ type: Int128.Type, forKey key: Key) throws -> Int128 { try inner(key).scalar(type) }
        func decode(_ type: UInt128.Type, forKey key: Key) throws -> UInt128 { try inner(key).scalar(type) }
        func decodeNil(forKey key: Key) throws -> Bool {
            if case .null = decoder.whole.index.tokens[try place(of: key)] { true } else { false }
        }
        // Inlined into the protocol's method for each scalar, which then tests no types.
        @inline(__always)
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            let place = try place(of: key)
            return try decoder.member(type, decoder.whole.index.tokens[place], place: place, at: .key(key))
        }
        // The standard library would search three times.
        @inline(__always)
        func decodeIfPresent<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value? {
            guard let place = decoder.find(key.stringValue) else { return nil }
            let token = decoder.whole.index.tokens[place]
            if case .null = token { return nil }
            return try decoder.member(type, token, place: place, at: .key(key))
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) throws -> KeyedDecodingContainer<Nested> { try inner(key).container(keyedBy: type) }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            try inner(key).unkeyedContainer()
        }
        func superDecoder() throws -> any Decoder { try innerOrNull(SuperKey()) }
        func superDecoder(forKey key: Key) throws -> any Decoder { try innerOrNull(key) }
    }

    private func missing(_ key: any CodingKey) -> DecodingError {
        .keyNotFound(key, .init(codingPath: codingPath, debugDescription: "there is no \"\(key.stringValue)\""))
    }

    private var elementCount: Int {
        switch token {
        case .list(let count, _): count
        case .bytes(let range): range.count
        default: 0
        }
    }

    private struct Unkeyed: UnkeyedDecodingContainer {
        let decoder: CBORDecoder
        /// Of the next element.
        var place: Int
        var currentIndex = 0
        var codingPath: [any CodingKey] { decoder.codingPath }
        var count: Int? { decoder.elementCount }
        var isAtEnd: Bool { currentIndex == decoder.elementCount }

        private func next() throws -> Token {
            guard !isAtEnd else {
                throw DecodingError.valueNotFound(
                    Any.self, .init(codingPath: codingPath, debugDescription: "the list has \(currentIndex) values"))
            }
            guard case .bytes(let range) = decoder.token else { return decoder.whole.index.tokens[place] }
            return .unsigned(UInt64(decoder.whole.index.bytes[range.lowerBound + currentIndex]))
        }

        /// Called only when an element was read without an error, as the protocol asks.
        private mutating func advance() {
            if case .list = decoder.token { place = decoder.whole.index.place(after: place) }
            currentIndex += 1
        }

        private mutating func take<Value>(_ read: (CBORDecoder) throws -> Value) throws -> Value {
            let value = try read(decoder.inner(next(), place: place, at: .position(currentIndex)))
            advance()
            return value
        }

        mutating func decodeNil() throws -> Bool {
            guard case .null = try next() else { return false }
            advance()
            return true
        }
        mutating func decode(_ type: Int128.Type) throws -> Int128 { try take { try $0.scalar(type) } }
        mutating func decode(_ type: UInt128.Type) throws -> UInt128 { try take { try $0.scalar(type) } }
        mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
            let value = try decoder.member(type, next(), place: place, at: .position(currentIndex))
            advance()
            return value
        }
        mutating func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type
        ) throws -> KeyedDecodingContainer<Nested> { try take { try $0.container(keyedBy: type) } }
        mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
            try take { try $0.unkeyedContainer() }
        }
        mutating func superDecoder() throws -> any Decoder { try take { $0 } }
    }

    private struct Single: SingleValueDecodingContainer {
        let decoder: CBORDecoder
        var codingPath: [any CodingKey] { decoder.codingPath }

        func decodeNil() -> Bool { if case .null = decoder.token { true } else { false } }
        func decode(_ type: Bool.Type) throws -> Bool { try decoder.scalar(type) }
        func decode(_ type: String.Type) throws -> String { try decoder.scalar(type) }
        func decode(_ type: Double.Type) throws -> Double { try decoder.scalar(type) }
        func decode(_ type: Float.Type) throws -> Float { try decoder.scalar(type) }
        func decode(_ type: Int.Type) throws -> Int { try decoder.scalar(type) }
        func decode(_ type: Int8.Type) throws -> Int8 { try decoder.scalar(type) }
        func decode(_ type: Int16.Type) throws -> Int16 { try decoder.scalar(type) }
        func decode(_ type: Int32.Type) throws -> Int32 { try decoder.scalar(type) }
        func decode(_ type: Int64.Type) throws -> Int64 { try decoder.scalar(type) }
        func decode(_ type: UInt.Type) throws -> UInt { try decoder.scalar(type) }
        func decode(_ type: UInt8.Type) throws -> UInt8 { try decoder.scalar(type) }
        func decode(_ type: UInt16.Type) throws -> UInt16 { try decoder.scalar(type) }
        func decode(_ type: UInt32.Type) throws -> UInt32 { try decoder.scalar(type) }
        func decode(_ type: UInt64.Type) throws -> UInt64 { try decoder.scalar(type) }
        func decode(_ type: Int128.Type) throws -> Int128 { try decoder.scalar(type) }
        func decode(_ type: UInt128.Type) throws -> UInt128 { try decoder.scalar(type) }
        func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try decoder.single(type) }
    }
}
