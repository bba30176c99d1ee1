/// Encodes one value into a ``CBORDraft``, which it shares with the encoders of the values in it.
final class CBOREncoder: Encoder {
    typealias Content = CBORDraft.Content

    /// What all encoders of a value share.
    final class Whole {
        @exclusivity(unchecked) var draft: CBORDraft
        fileprivate var attempt = DirectAttempt()
        /// The size of the draft at which the attempt gives up.
        fileprivate var fieldLimit = 0
        fileprivate var pool: CoderPool<CBOREncoder>
        /// Set while a snapshot is made.
        fileprivate let originals: LargeCollections?
        /// Set while a snapshot of objects is made.
        fileprivate var objects: SharedObjects?
        /// Set while a reply is hashed.
        fileprivate(set) var pairs: ReplyPairs?
        let maximumDepth: Int
        /// NaN is not equal to itself, so a machine that compares it would never find it again.
        let refusesNaN: Bool
        /// Whether a `Decimal` is exempt from that, as before ``ClusterVersion/exactCoding``.
        fileprivate var isLenient = false
        /// Set if the bytes only serve to write JSON.
        let json: JSONWriter?

        init(maximumDepth: Int, refusesNaN: Bool, json: JSONWriter?, originals: LargeCollections?, isPooled: Bool) {
            draft = CBORDraft(maximumDepth: maximumDepth)
            self.originals = originals
            self.maximumDepth = maximumDepth
            self.refusesNaN = refusesNaN
            self.json = json
            pool = CoderPool(isOpen: isPooled)
        }

        @inline(__always)
        fileprivate func encoder(in outer: CBOREncoder?, at step: CodingStep, depth: Int, member: Int? = nil)
            -> CBOREncoder
        {
            let encoder = pool.take { CBOREncoder(self, isPooled: $0) }
            encoder.state = State(outer: outer, step: step, depth: depth)
            if let member, let outer { encoder.state.home = (member, outer.state.home?.owner ?? outer) }
            return encoder
        }
    }

    /// Keeps a `Whole` for a thread. A draft takes up to five allocations, which cost more than encoding a small value.
    private final class Spare {
        private static let spares = (0..<4).map { _ in ThreadSpare<Spare>() }

        var whole: Whole

        init(_ whole: Whole) { self.whole = whole }
        deinit { whole.pool.close { $0.containers = nil } }

        static func place(refusesNaN: Bool, isPooled: Bool) -> ThreadSpare<Spare> {
            spares[(refusesNaN ? 2 : 0) + (isPooled ? 1 : 0)]
        }
    }

    /// All that an encoder knows about its value.
    private struct State {
        var outer: CBOREncoder?
        var step = CodingStep.unnamed
        /// The number of containers around the value.
        var depth = 0
        /// Set for a nested container or a superclass, which has no call at whose end it is complete. It updates its member with
        /// each change, until the `encode(to:)` of the owner returns.
        var home: (member: Int, owner: CBOREncoder)?
        var isFinished = false
        var ownContent = Content.empty
        /// False for a single value, to which earlier containers add nothing.
        var hasContainer = false
    }

    let whole: Whole
    /// Nil unless the encoder is in a pool.
    private var containers: ContainerCache?
    @exclusivity(unchecked) private var state = State()

    private var depth: Int { state.depth }

    /// A type may ask for the container of one key several times, so several encoders may have the same home.
    @inline(__always)
    private var content: Content {
        if let home = state.home, !home.owner.state.isFinished {
            whole.draft.content(of: home.member)
        } else {
            state.ownContent
        }
    }

    var codingPath: [any CodingKey] {
        whole.attempt.notePathIsRead()
        return sequence(first: self) { $0.state.outer }.compactMap { $0.state.step.key }.reversed()
    }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    private init(_ whole: Whole, isPooled: Bool) {
        self.whole = whole
        containers = isPooled ? ContainerCache() : nil
    }

    /// Appends the bytes of a value, or nothing if it throws.
    ///
    /// - Parameters:
    ///   - originals: gets the large collections in the value.
    ///   - objects: gets the objects in the value.
    ///   - pairs: gets the pairs of the dictionaries that become lists.
    /// - Throws: ``CBOR/TooDeep`` for a value that the decoder would refuse with the same maximum depth.
    static func encode<Value: Encodable>(
        _ value: Value, into bytes: inout [UInt8], refusesNaN: Bool, maximumDepth: Int, for json: JSONWriter? = nil,
        originals: LargeCollections? = nil, objects: SharedObjects? = nil, pairs: ReplyPairs? = nil,
        isLenient: Bool = false
    ) throws {
        let isPooled = TypeForm(of: Value.self).isPlainData
        let isUsual = json == nil && originals == nil && objects == nil && pairs == nil
        let place = isUsual ? Spare.place(refusesNaN: refusesNaN, isPooled: isPooled) : nil
        let spare: Spare
        if let used = place?.take(), used.whole.maximumDepth == maximumDepth {
            spare = used
        } else {
            spare = Spare(
                Whole(
                    maximumDepth: maximumDepth, refusesNaN: refusesNaN, json: json, originals: originals,
                    isPooled: isPooled))
            spare.whole.objects = objects
            spare.whole.pairs = pairs
        }
        spare.whole.isLenient = isLenient
        defer { extendLifetime(spare) }
        try spare.whole.write(value, into: &bytes)
        // Any other value may have kept its encoder, and would write into the draft of a later value.
        guard let place, isPooled || isKnownUniquelyReferenced(&spare.whole), spare.whole.reset() else { return }
        place.keep(spare)
    }

    /// Encodes an element of the set or dictionary that this encoder stands for.
    func element<Value: Encodable>(_ value: Value, at step: CodingStep = .unnamed) throws -> Content {
        let mark = whole.draft.mark
        let content = try whole.content(of: value, in: self, at: step, depth: depth + 1)
        guard mark.memberCount >= CBORDraft.firstCompactedMember, TypeForm(of: Value.self).isPlainData else {
            return content
        }
        return whole.draft.compacted(content, since: mark, depth: depth + 1)
    }

    /// The step to the value of a key, in a dictionary that is a list of pairs.
    func step(toValueOf key: some Hashable) -> CodingStep { whole.originals == nil ? .unnamed : .entry(of: key) }

    /// Whether the elements of a set or dictionary go through an ``EntrySorter``.
    func needsSorter<Elements: Collection>(for elements: Elements) -> Bool {
        elements.count >= LargeCollections.minimumCount && whole.pairs == nil && !whole.attempt.isInField
            && TypeForm(of: Elements.self).isPlainData
    }

    /// Appends the final bytes of an element, which must be plain data. Nothing of it stays in the draft.
    func write(element: some Encodable, at step: CodingStep = .unnamed, into bytes: inout UniqueBuffer<UInt8>) throws {
        let mark = whole.draft.mark
        let content = try whole.content(of: element, in: self, at: step, depth: depth + 1)
        whole.draft.move(content, since: mark, depth: depth + 1, into: &bytes)
    }

    // MARK: Changes

    @inline(__always)
    private func replace(with new: Content, isContainer: Bool = false) {
        state.ownContent = new
        state.hasContainer = isContainer
        if let home = state.home, !home.owner.state.isFinished { whole.draft.set(home.member, to: new) }
    }

    /// Changes the map, or without a key the list. Does nothing if a container of another kind has replaced that one.
    @inline(__always)
    private func change(for key: String?, _ body: (inout CBORDraft.Members) -> Void) {
        guard state.hasContainer else { return }
        var members: CBORDraft.Members
        switch content {
        case .map(let map) where key != nil: members = map
        case .list(let list) where key == nil: members = list
        default: return
        }
        body(&members)
        replace(with: key == nil ? .list(members) : .map(members), isContainer: true)
    }

    private func addMember(_ key: String?) -> Int? {
        var member: Int?
        change(for: key) { member = whole.draft.add(to: &$0, key: key) }
        return member
    }

    private func addScalar(_ value: some CBORScalar, _ key: String?) {
        var member = 0
        change(for: key) { member = whole.draft.add(value, to: &$0, key: key) }
        if key == nil, member >= CBORDraft.firstCompactedMember { joinLastElement() }
    }

    private func addNull(_ key: String?) {
        if let member = addMember(key) { whole.draft.set(member, to: whole.draft.null()) }
    }

    /// If the value throws, its member stays empty.
    @inline(__always)
    private func add<Value: Encodable>(_ value: Value, _ key: String?, at step: @autoclosure () -> CodingStep) throws {
        // The most usual types take one step instead of three.
        if depth + 1 < whole.maximumDepth {
            if Value.self == Int.self { return addScalar(exactCast(value, as: Int.self), key) }
            if Value.self == String.self { return addScalar(exactCast(value, as: String.self), key) }
            if Value.self == Bool.self { return addScalar(exactCast(value, as: Bool.self), key) }
        }
        let member = addMember(key)
        let content = try whole.content(of: value, in: self, at: step(), depth: depth + 1)
        guard let member else { return }
        whole.draft.set(member, to: content)
        if member >= CBORDraft.firstCompactedMember { compact(member, of: Value.self, isElement: key == nil) }
    }

    @inline(never)
    private func compact(_ member: Int, of type: Any.Type, isElement: Bool) {
        guard TypeForm(of: type).isPlainData else { return }
        whole.draft.compact(member, depth: depth + 1)
        if isElement { joinLastElement() }
    }

    @inline(never)
    private func joinLastElement() {
        // The value around a finished one has a copy of its list, which must not see later elements.
        guard !(state.home?.owner ?? self).state.isFinished else { return }
        change(for: nil) { whole.draft.joinLastElement(of: &$0) }
    }

    private func nested(_ key: String?, at step: CodingStep) -> CBOREncoder {
        whole.encoder(in: self, at: step, depth: depth + 1, member: addMember(key))
    }

    /// Returns an encoder that adds to what a key already has, as the containers of Foundation's `JSONEncoder` do.
    private func continuing(_ key: some CodingKey) -> CBOREncoder {
        let name = key.stringValue
        guard state.hasContainer, case .map(let map) = content, let member = whole.draft.member(named: name, in: map)
        else {
            return nested(name, at: .key(key))
        }
        return whole.encoder(in: self, at: .key(key), depth: depth + 1, member: member)
    }

    private func put(wide value: some WideInteger) {
        if let json = whole.json { put(json.text(forNumber: value.description)) } else { put(value) }
    }

    private func put(_ value: some CBORScalar) { replace(with: whole.draft.scalar(value)) }

    private func put(number: some CBORScalar & FloatingPoint) throws {
        if number.isNaN, whole.refusesNaN { throw refusal(ofNaN: number) }
        put(number)
    }

    private func refusal(ofNaN number: Any) -> EncodingError {
        .invalidValue(
            number, .init(codingPath: codingPath, debugDescription: "it is not a number (NaN), which equals nothing"))
    }

    /// The key of the innermost property around the value.
    private var fieldName: String {
        for encoder in sequence(first: self, next: { $0.state.outer }) {
            if case .key(let key) = encoder.state.step { return key.stringValue }
        }
        return "self"
    }

    // MARK: Containers

    func container<Key: CodingKey>(keyedBy _: Key.Type) -> KeyedEncodingContainer<Key> {
        switch content {
        case .map(let members), .dictionary(let members): replace(with: .map(members), isContainer: true)
        case .scalar(let range): replace(with: .map(whole.draft.entries(in: range)), isContainer: true)
        default: replace(with: .empty, isContainer: true)
        }
        guard let cached = containers?.entry(for: Key.self, orMake: { newCachedContainer(Key.self) }) else {
            return newContainer()
        }
        return unsafeDowncast(cached, to: TypedContainer<KeyedEncodingContainer<Key>>.self).get()
    }

    /// These two are not inlined, because the caller would then look up their types for every value.
    @inline(never)
    private func newContainer<Key: CodingKey>() -> KeyedEncodingContainer<Key> {
        KeyedEncodingContainer(Keyed(encoder: self))
    }

    @inline(never)
    private func newCachedContainer<Key: CodingKey>(_ keys: Key.Type) -> CachedContainer {
        TypedContainer<KeyedEncodingContainer<Key>>(newContainer(), keys: keys)
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        let earlier = content
        replace(with: .list(whole.draft.elements(of: earlier)), isContainer: true)
        return Unkeyed(encoder: self)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { Single(encoder: self) }

    private struct Keyed<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let encoder: CBOREncoder
        var codingPath: [any CodingKey] { encoder.codingPath }

        private func nested(_ key: some CodingKey) -> CBOREncoder { encoder.nested(key.stringValue, at: .key(key)) }

        func encodeNil(forKey key: Key) { encoder.addNull(key.stringValue) }
        func encode(_ value: Int128, forKey key: Key) throws { try encoder.add(value, key.stringValue, at: .key(key)) }
        func encode(_ value: UInt128, forKey key: Key) throws { try encoder.add(value, key.stringValue, at: .key(key)) }
        // Inlined into the protocol's method for each scalar, which then tests no types.
        @inline(__always)
        func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
            try encoder.add(value, key.stringValue, at: .key(key))
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) -> KeyedEncodingContainer<Nested> { encoder.continuing(key).container(keyedBy: type) }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
            encoder.continuing(key).unkeyedContainer()
        }
        func superEncoder() -> any Encoder { nested(SuperKey()) }
        func superEncoder(forKey key: Key) -> any Encoder { nested(key) }
    }

    private struct Unkeyed: UnkeyedEncodingContainer {
        let encoder: CBOREncoder
        var codingPath: [any CodingKey] { encoder.codingPath }
        var count: Int {
            if encoder.state.hasContainer, case .list(let members) = encoder.content { members.count } else { 0 }
        }

        private func nested() -> CBOREncoder { encoder.nested(nil, at: .position(count)) }

        func encodeNil() { encoder.addNull(nil) }
        func encode(_ value: Int128) throws { try encoder.add(value, nil, at: .unnamed) }
        func encode(_ value: UInt128) throws { try encoder.add(value, nil, at: .unnamed) }
        func encode<Value: Encodable>(_ value: Value) throws {
            let position = count
            try encoder.add(value, nil, at: .position(position))
        }
        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) -> KeyedEncodingContainer<Nested> {
            nested().container(keyedBy: type)
        }
        func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { nested().unkeyedContainer() }
        func superEncoder() -> any Encoder { nested() }
    }

    private struct Single: SingleValueEncodingContainer {
        let encoder: CBOREncoder
        var codingPath: [any CodingKey] { encoder.codingPath }

        func encodeNil() { encoder.replace(with: encoder.whole.draft.null()) }
        func encode(_ value: Bool) { encoder.put(value) }
        func encode(_ value: String) { encoder.put(value) }
        func encode(_ value: Double) throws { try encoder.put(number: value) }
        func encode(_ value: Float) throws { try encoder.put(number: value) }
        func encode(_ value: Int) { encoder.put(value) }
        func encode(_ value: Int8) { encoder.put(value) }
        func encode(_ value: Int16) { encoder.put(value) }
        func encode(_ value: Int32) { encoder.put(value) }
        func encode(_ value: Int64) { encoder.put(value) }
        func encode(_ value: UInt) { encoder.put(value) }
        func encode(_ value: UInt8) { encoder.put(value) }
        func encode(_ value: UInt16) { encoder.put(value) }
        func encode(_ value: UInt32) { encoder.put(value) }
        func encode(_ value: UInt64) { encoder.put(value) }
        func encode(_ value: Int128) { encoder.put(wide: value) }
        func encode(_ value: UInt128) { encoder.put(wide: value) }
        func encode<Value: Encodable>(_ value: Value) throws {
            encoder.replace(with: try encoder.whole.content(of: value, in: encoder, at: .unnamed, depth: encoder.depth))
        }
    }

    /// Encodes a value that needs an encoder of its own.
    fileprivate static func content<Value: Encodable>(
        of value: Value, _ whole: Whole, in outer: CBOREncoder?, at step: consuming CodingStep, depth: Int
    ) throws -> Content {
        if let text = whole.json?.readableText(for: value) { return whole.draft.scalar(text) }
        if whole.attempt.isInField, whole.draft.mark.byteCount > whole.fieldLimit {
            whole.attempt.isVoid = true
            throw DirectAttempt.GaveUp()
        }
        let form = TypeForm(of: Value.self)
        let failureCount = whole.attempt.failureCount
        defer { whole.attempt.failureCount = failureCount }
        if let bytes = whole.writeDirectly(value, in: form.direct, depth: depth) { return .scalar(bytes) }
        let usedCount = whole.pool.usedCount
        let encoder = whole.encoder(in: outer, at: step, depth: depth)
        if !form.isPlainData { whole.objects?.note(value, in: encoder.fieldName) }
        let start = whole.originals == nil ? 0 : whole.draft.mark.byteCount
        let content = try encoder.content(of: value, as: form.coding)
        if whole.keepsOriginal(byteCount: whole.draft.mark.byteCount - start) {
            whole.originals?.add(value, at: encoder.steps)
        }
        if form.isPlainData { whole.pool.usedCount = usedCount }
        return content
    }

    /// From this value outwards.
    fileprivate var steps: some Sequence<CodingStep> { sequence(first: self) { $0.state.outer }.lazy.map(\.state.step) }

    @inline(__always)
    private func content<Value: Encodable>(of value: Value, as coding: TypeForm.Coding) throws -> Content {
        if coding != .own, let content = try specialContent(of: value, as: coding) { return content }
        defer { state.isFinished = true }
        try value.encode(to: self)
        return content
    }

    /// Not inlined, because the caller would then look up the types of its casts for every value.
    @inline(never)
    private func specialContent<Value: Encodable>(of value: Value, as coding: TypeForm.Coding) throws -> Content? {
        // `Decimal` has `isNaN` in no protocol, and its NaN equals itself.
        func isNaN<Number: AdditiveArithmetic>(_ number: Number) -> Bool { number - number != .zero }
        if coding == .decimal {
            guard whole.refusesNaN, !whole.isLenient else { return nil }
            let inner: Any? = value is any SignedNumeric ? value : Mirror(reflecting: value).children.first?.value
            if let number = inner as? any AdditiveArithmetic, isNaN(number) { throw refusal(ofNaN: value) }
            return nil
        }
        if coding == .data, let bytes = FoundationTypes.bytes(of: value) { return whole.draft.bytes(bytes) }
        if Value.self == AnyHashable.self,
            let plain: any Encodable = value as? Int ?? value as? String ?? value as? Double ?? value as? Float
        {
            return try whole.content(of: plain, in: self, at: .unnamed, depth: depth)
        }
        return try (value as? any HashOrdered)?.sortedContent(by: self)
    }
}

extension CBOREncoder.Whole {
    fileprivate func write(_ value: some Encodable, into bytes: inout [UInt8]) throws {
        let content = try content(of: value, in: nil, at: .unnamed, depth: 0)
        try draft.write(content, into: &bytes)
    }

    /// An attempt gives up at such a size, and does not know the place of its field.
    @inline(__always)
    fileprivate func keepsOriginal(byteCount: Int) -> Bool {
        originals != nil && byteCount >= LargeCollections.minimumBytes && !attempt.isInField
    }

    /// Returns the place of the value's final bytes in the draft; nil if it needs an encoder.
    @inline(__always)
    fileprivate func writeDirectly(_ value: some Encodable, in form: DirectForm, depth: Int) -> Range<Int>? {
        guard form.exists, attempt.isWorthwhile, json == nil else { return nil }
        let mark = draft.mark
        do { return try FieldWriter.write(value, in: form, depth: depth, to: self) } catch {
            draft.removeAll(since: mark)
            attempt.failureCount += 1
            return nil
        }
    }

    /// Appends the final bytes of a field that a ``FieldWriter`` cannot write itself.
    func append(field: some Encodable, depth: Int, limit: Int) throws {
        // The pairs would count twice if the attempt failed.
        guard pairs == nil else { throw DirectAttempt.GaveUp() }
        try attempt.beginField()
        defer { attempt.isInField = false }
        fieldLimit = limit
        let mark = draft.mark
        _ = draft.replaceByFinalBytes(
            try content(of: field, in: nil, at: .unnamed, depth: depth), since: mark, depth: depth)
        if attempt.isVoid { throw DirectAttempt.GaveUp() }
    }

    /// Makes it ready for the next value. Returns false if it is too large to be kept.
    fileprivate func reset() -> Bool {
        guard draft.isSmall else { return false }
        draft.reset()
        pool.usedCount = 0
        return true
    }

    @inline(__always)
    fileprivate func content<Value: Encodable>(
        of value: Value, in outer: CBOREncoder?, at step: @autoclosure () -> CodingStep, depth: Int
    ) throws -> CBORDraft.Content {
        guard depth < maximumDepth else { throw CBOR.TooDeep(maximumDepth: maximumDepth) }
        if let content = direct(value, mayBeList: depth + 1 < maximumDepth) {
            if case .scalars(let range) = content, keepsOriginal(byteCount: range.count) {
                originals?.add(value, at: [step()] + (outer.map { Array($0.steps) } ?? []))
            }
            return content
        }
        return try CBOREncoder.content(of: value, self, in: outer, at: step(), depth: depth)
    }

    /// Encodes bytes. Also the usual scalars and their arrays, with the result that their own conformances would have.
    private func direct<Value>(_ value: Value, mayBeList: Bool) -> CBORDraft.Content? {
        if Value.self == Int.self { return draft.scalar(exactCast(value, as: Int.self)) }
        if Value.self == String.self { return draft.scalar(exactCast(value, as: String.self)) }
        if Value.self == Bool.self { return draft.scalar(exactCast(value, as: Bool.self)) }
        if Value.self == UInt64.self { return draft.scalar(exactCast(value, as: UInt64.self)) }
        if Value.self == Int64.self { return draft.scalar(exactCast(value, as: Int64.self)) }
        if Value.self == UInt32.self { return draft.scalar(exactCast(value, as: UInt32.self)) }
        if Value.self == Int32.self { return draft.scalar(exactCast(value, as: Int32.self)) }
        if Value.self == Double.self, !exactCast(value, as: Double.self).isNaN {
            return draft.scalar(exactCast(value, as: Double.self))
        }
        if Value.self == Float.self, !exactCast(value, as: Float.self).isNaN {
            return draft.scalar(exactCast(value, as: Float.self))
        }
        if Value.self == [UInt8].self { return draft.bytes(exactCast(value)) }
        guard mayBeList else { return nil }
        if Value.self == [Int].self { return draft.list(exactCast(value, as: [Int].self)) }
        if Value.self == [String].self { return draft.list(exactCast(value, as: [String].self)) }
        if Value.self == [UInt64].self { return draft.list(exactCast(value, as: [UInt64].self)) }
        return nil
    }
}
