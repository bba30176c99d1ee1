internal import Raft

/// Encodes one value into a ``CBORDraft``, which it shares with the encoders of the values in it.
final class CBOREncoder: Encoder {
    typealias Content = CBORDraft.Content

    /// What all encoders of a value share.
    final class Whole {
        var draft = CBORDraft()
        let maximumDepth: Int
        /// NaN is not equal to itself, so a machine that compares it would never find it again.
        let refusesNaN: Bool
        /// Set if the bytes only serve to write JSON.
        let json: JSONWriter?

        init(maximumDepth: Int, refusesNaN: Bool, json: JSONWriter?) {
            self.maximumDepth = maximumDepth
            self.refusesNaN = refusesNaN
            self.json = json
        }

        // A draft takes up to five allocations, which cost more than encoding a small value.
        private static let spareForCommands = ThreadSpare<Whole>()
        private static let spareForOthers = ThreadSpare<Whole>()

        private static func spare(refusesNaN: Bool) -> ThreadSpare<Whole> {
            refusesNaN ? spareForCommands : spareForOthers
        }

        /// Returns one with an empty draft; if possible the one that this thread has used last.
        fileprivate static func take(maximumDepth: Int, refusesNaN: Bool, json: JSONWriter?) -> Whole {
            if json == nil, let used = spare(refusesNaN: refusesNaN).take(), used.maximumDepth == maximumDepth {
                return used
            }
            return Whole(maximumDepth: maximumDepth, refusesNaN: refusesNaN, json: json)
        }

        fileprivate static func giveBack(_ whole: inout Whole) {
            // A value may have kept its encoder, and would write into the draft of a later value.
            guard isKnownUniquelyReferenced(&whole), whole.json == nil, whole.draft.isSmall else { return }
            whole.draft.reset()
            spare(refusesNaN: whole.refusesNaN).keep(whole)
        }
    }

    let whole: Whole
    private let outer: CBOREncoder?
    private let step: CodingStep
    /// The number of containers around the value.
    private let depth: Int
    /// Set for a nested container or a superclass, which has no call at whose end it is complete. It updates its member with
    /// each change, until the `encode(to:)` of the owner returns.
    private let home: (member: Int, owner: CBOREncoder)?
    private var isFinished = false
    private var ownContent = Content.empty
    /// False for a single value, to which earlier containers add nothing.
    private var hasContainer = false

    /// A type may ask for the container of one key several times, so several encoders may have the same home.
    @inline(__always)
    private var content: Content {
        if let home, !home.owner.isFinished { whole.draft.content(of: home.member) } else { ownContent }
    }

    var codingPath: [any CodingKey] { sequence(first: self) { $0.outer }.compactMap { $0.step.key }.reversed() }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    private init(_ whole: Whole, in outer: CBOREncoder?, at step: CodingStep, depth: Int, member: Int? = nil) {
        self.whole = whole
        self.outer = outer
        self.step = step
        self.depth = depth
        home = if let member, let outer { (member, outer.home?.owner ?? outer) } else { nil }
    }

    /// Appends the bytes of a value, or nothing if it throws.
    ///
    /// - Throws: ``CBOR/TooDeep`` for a value that the decoder would refuse with the same maximum depth.
    static func encode(
        _ value: some Encodable, into bytes: inout [UInt8], refusesNaN: Bool, maximumDepth: Int,
        for json: JSONWriter? = nil
    ) throws {
        var whole = Whole.take(maximumDepth: maximumDepth, refusesNaN: refusesNaN, json: json)
        let content = try whole.content(of: value, in: nil, at: .unnamed, depth: 0)
        try whole.draft.write(content, into: &bytes, maximumDepth: maximumDepth)
        Whole.giveBack(&whole)
    }

    /// Encodes an element of the set or dictionary that this encoder stands for.
    func element(_ value: some Encodable) throws -> Content {
        try whole.content(of: value, in: self, at: .unnamed, depth: depth + 1)
    }

    // MARK: Changes

    @inline(__always)
    private func replace(with new: Content, isContainer: Bool = false) {
        ownContent = new
        hasContainer = isContainer
        if let home, !home.owner.isFinished { whole.draft.set(home.member, to: new) }
    }

    /// Changes the map, or without a key the list. Does nothing if a container of another kind has replaced that one.
    @inline(__always)
    private func change(for key: String?, _ body: (inout CBORDraft.Members) -> Void) {
        guard hasContainer else { return }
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
        change(for: key) { whole.draft.add(value, to: &$0, key: key) }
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
        if let member { whole.draft.set(member, to: content) }
    }

    private func nested(_ key: String?, at step: CodingStep) -> CBOREncoder {
        CBOREncoder(whole, in: self, at: step, depth: depth + 1, member: addMember(key))
    }

    /// Returns an encoder that adds to what a key already has, as the containers of Foundation's `JSONEncoder` do.
    private func continuing(_ key: some CodingKey) -> CBOREncoder {
        let name = key.stringValue
        guard hasContainer, case .map(let map) = content, let member = whole.draft.member(named: name, in: map) else {
            return nested(name, at: .key(key))
        }
        return CBOREncoder(whole, in: self, at: .key(key), depth: depth + 1, member: member)
    }

    private func put(wide value: some WideInteger) {
        if let json = whole.json { put(json.text(forNumber: value.description)) } else { put(value) }
    }

    private func put(_ value: some CBORScalar) { replace(with: whole.draft.scalar(value)) }

    private func put(number: some CBORScalar & FloatingPoint) throws {
        if number.isNaN, whole.refusesNaN {
            throw EncodingError.invalidValue(
                number,
                .init(codingPath: codingPath, debugDescription: "it is not a number (NaN), which equals nothing"))
        }
        put(number)
    }

    // MARK: Containers

    func container<Key: CodingKey>(keyedBy _: Key.Type) -> KeyedEncodingContainer<Key> {
        switch content {
        case .map(let members), .dictionary(let members): replace(with: .map(members), isContainer: true)
        default: replace(with: .empty, isContainer: true)
        }
        return KeyedEncodingContainer(Keyed(encoder: self))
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
            if encoder.hasContainer, case .list(let members) = encoder.content { members.count } else { 0 }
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
        let encoder = CBOREncoder(whole, in: outer, at: step, depth: depth)
        let form = TypeForm(of: Value.self)
        if form != .own, let content = try encoder.content(of: value, in: form) { return content }
        defer { encoder.isFinished = true }
        try value.encode(to: encoder)
        return encoder.content
    }

    /// Not inlined, because the caller would then look up the types of its casts for every value.
    @inline(never)
    private func content<Value: Encodable>(of value: Value, in form: TypeForm) throws -> Content? {
        if form == .data, let bytes = FoundationData.bytes(of: value) {
            // Earlier releases read only a list of numbers.
            return DataForm.allowsBytes?() == true ? whole.draft.bytes(bytes) : whole.draft.list(bytes)
        }
        if Value.self == AnyHashable.self,
            let plain: any Encodable = value as? Int ?? value as? String ?? value as? Double ?? value as? Float
        {
            return try whole.content(of: plain, in: self, at: .unnamed, depth: depth)
        }
        return try (value as? any HashOrdered)?.sortedContent(by: self)
    }
}

extension CBOREncoder.Whole {
    @inline(__always)
    fileprivate func content<Value: Encodable>(
        of value: Value, in outer: CBOREncoder?, at step: @autoclosure () -> CodingStep, depth: Int
    ) throws -> CBORDraft.Content {
        guard depth < maximumDepth else { throw CBOR.TooDeep(maximumDepth: maximumDepth) }
        if let content = direct(value, mayBeList: depth + 1 < maximumDepth) { return content }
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
