/// Finds the properties of one struct or class that coding loses.
///
/// Keys do not tell: a property without a key may be rebuilt by `init(from:)`, and one with a key may be forgotten there. So the
/// type is decoded from many samples. A property is lost if none of them changes it, and a value that is put into it does not
/// come back. It is also lost if its key is read, but never written.
///
/// It runs the program's code on values that were made up, so use it only within a ``DecoderProbe``.
struct PropertyTrial<Root: Codable> {
    private typealias Property = StoredProperty<Root>
    private typealias Sample = SampleDecoder.Sample

    private static var sampleCount: Int { 48 }
    private static var minimumValueCount: Int { 8 }

    /// By the number of the sample. Those that the type has refused are missing.
    private var values: [(number: Int, value: Root)] = []
    private var samples: [Sample] = []
    /// The words in the names of the suspects. `openOrders` may be rebuilt from the orders whose status is "open".
    private var hints: [String] = []

    /// Returns the names of the properties that no sample changes, and of those that are lost. The latter are nil if too few
    /// samples fit.
    static func run() -> (unchanged: [String], lost: [String]?) {
        var trial = PropertyTrial()
        let properties = Property.withConstants.filter(\.couldBeCoded)
        var unchanged = properties
        // A default such as `UUID()` changes by itself.
        var erratic = properties
        for number in 0..<sampleCount {
            if number == 2 { trial.hints = unchanged.flatMap(\.words) }
            guard let value = trial.draw(number), let again = trial.remake(number) else { continue }
            unchanged.removeAll { $0.bytes(in: value) != $0.bytes(in: trial.values[0].value) }
            erratic.removeAll { $0.bytes(in: value) == $0.bytes(in: again) }
            if trial.values.count > 1, !(unchanged + erratic).contains(where: \.isVariable) { break }
        }
        let suspects = properties.filter { property in (unchanged + erratic).contains { $0.name == property.name } }
        let names = suspects.map(\.name)
        // One that is read changes because of a value in it.
        let unread = suspects.filter { property in
            unchanged.contains { $0.name == property.name } || !trial.asks(for: property)
        }
        .map(\.name)
        // Without a suspect the loop has ended early.
        guard trial.isConclusive || !suspects.contains(where: \.isVariable) else { return (unread, nil) }
        if trial.values.isEmpty { return (unread, []) }
        let lost = properties.filter { property in
            // Each member would make `let id = UUID()` anew.
            guard property.isVariable else {
                return erratic.contains { $0.name == property.name } && trial.lists(property)
                    && !trial.asks(for: property)
            }
            return names.contains(property.name) ? trial.loses(property) : trial.omits(property)
        }
        return (unread, lost.map(\.name))
    }

    private mutating func draw(_ number: Int) -> Root? {
        let sample = Sample(number, hints: hints)
        samples.append(sample)
        guard let value = try? sample.make(Root.self) else { return nil }
        values.append((number, value))
        return value
    }

    private func remake(_ number: Int) -> Root? { try? Sample(number, hints: hints).make(Root.self) }

    /// A property may be rebuilt from the values of a type that has refused every sample.
    private var isConclusive: Bool {
        values.count >= Self.minimumValueCount
            && Set(samples.flatMap(\.failed)).isSubset(of: samples.flatMap(\.made))
    }

    private func loses(_ property: Property) -> Bool {
        // A key that is read may be ignored on purpose, as that of a version is.
        guard !asks(for: property) else { return false }
        guard property.type is any Codable.Type else { return hasNoOtherSource(property) }
        var isLost = false
        var isWritten = false
        for (number, original) in values.prefix(Self.minimumValueCount) {
            // A copy would share the object of a class.
            guard var changed = remake(number), change(property, in: &changed),
                let bytes = try? CodedValue.message(changed),
                let restored = try? CodedValue.state(Root.self, from: bytes)
            else { continue }
            guard property.bytes(in: restored) != property.bytes(in: changed) else { return false }
            guard !isPutBack(property, from: changed, into: restored) else { return false }
            isWritten = isWritten || bytes != (try? CodedValue.message(original))
            isLost = true
        }
        guard lists(property) else { return isLost }
        // It has a key, and may be coded only after a tag that no sample has guessed.
        return isLost && (isWritten || !samples.contains(where: \.hasReadText))
    }

    /// No value can be put into a property that is not `Codable`. Any key of another name may stand for it.
    private func hasNoOtherSource(_ property: Property) -> Bool {
        let names = Set(Property.withConstants.map(\.declaredName))
        let keys = samples.flatMap { $0.listedKeys.union($0.askedKeys.keys) }
        guard !lists(property), names.isSuperset(of: keys) else { return false }
        func isInferred(by machine: some StateMachine) -> Bool { machine.localProperties().isInferred }
        guard let machine = values.first?.value as? any StateMachine else { return true }
        return isInferred(by: machine)
    }

    private func asks(for property: Property) -> Bool {
        samples.contains { $0.askedKeys[property.declaredName] != nil }
    }

    private func lists(_ property: Property) -> Bool {
        samples.contains { $0.listedKeys.contains(property.declaredName) }
    }

    /// Whether `encode(to:)` leaves out a property that is read under a key of its name.
    private func omits(_ property: Property) -> Bool {
        guard let key = samples.lazy.compactMap({ $0.askedKeys[property.declaredName] }).first else { return false }
        var isLost = false
        for (_, value) in values {
            guard let bytes = try? CodedValue.message(value),
                let keys = try? CBORIndex(bytes[...], maximumDepth: 200).keys(of: 0), !keys.contains(key)
            else { return false }
            guard let restored = try? CodedValue.state(Root.self, from: bytes) else { continue }
            isLost = isLost || property.bytes(in: restored) != property.bytes(in: value)
        }
        return isLost
    }

    /// Gives a property another value; false if none is found.
    private func change(_ property: Property, in root: inout Root) -> Bool {
        func change<Value: Decodable>(as _: Value.Type) -> Bool {
            let before = property.bytes(in: root)
            for number in 0..<Self.minimumValueCount {
                guard let value = try? Sample(number).make(Value.self) else { continue }
                property.set(to: value, in: &root)
                if property.bytes(in: root) != before { return true }
            }
            return false
        }
        guard let type = property.type as? any Decodable.Type else { return false }
        return change(as: type)
    }

    /// Whether the program's own ``StateMachine/localProperties()`` sets the property.
    private func isPutBack(_ property: Property, from source: Root, into restored: Root) -> Bool {
        func isPutBack<Machine: StateMachine>(by machine: Machine) -> Bool {
            let local = machine.localProperties()
            guard !local.isInferred, var restored = restored as? Machine else { return false }
            let before = property.bytes(in: exactCast(restored))
            local.restore(&restored)
            return property.bytes(in: exactCast(restored)) != before
        }
        guard let machine = source as? any StateMachine else { return false }
        return isPutBack(by: machine)
    }
}

extension StoredProperty {
    /// A `lazy` property is computed again. Plain data lacks only a conformance.
    var couldBeCoded: Bool {
        guard isStrong, !name.hasPrefix("$"), !(type is any LocalMark.Type) else { return false }
        if type is any Codable.Type { return true }
        return isVariable && byteCount > 0 && TypeShape.isPlainData(type)
    }

    /// A property wrapper has the name of its property with an underscore.
    var declaredName: String { name.hasPrefix("_") ? String(name.dropFirst()) : name }

    fileprivate var words: [String] {
        declaredName.flatMap { $0.isUppercase ? " \($0.lowercased())" : "\($0)" }.split(separator: " ").map {
            String($0)
        }
    }

    fileprivate func bytes(in root: Root) -> [UInt8]? {
        func encode<Value: Encodable>(as _: Value.Type) -> [UInt8]? {
            value(as: Value.self, in: root).flatMap { try? CodedValue.message($0) }
        }
        guard let type = type as? any Encodable.Type else { return Array(dumped(in: root).utf8) }
        return encode(as: type)
    }
}
