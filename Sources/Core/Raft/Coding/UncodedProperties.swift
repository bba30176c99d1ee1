extension LocalProperties where Machine: Codable {
    /// Finds the properties that coding loses, by decoding the initial value twice.
    ///
    /// A property is put back only while the decoder gives it the same value for every state. So a cache that `init(from:)`
    /// builds from the state is left alone.
    init(uncodedIn initial: Machine) {
        let coded = try? withEnoughStack(for: .command) { depth in
            var bytes: [UInt8] = []
            try CBOREncoder.encode(initial, into: &bytes, refusesNaN: false, maximumDepth: depth)
            func index() throws -> CBORIndex { try CBORIndex(bytes[...], maximumDepth: depth) }
            func decoded() throws -> Machine {
                try CBORDecoder.decode(Machine.self, from: bytes[...], maximumDepth: depth, isStrict: true)
            }
            return try (index().keys(of: 0), decoded(), decoded())
        }
        guard case (let keys?, let first, let second)? = coded else {
            self.init()
            isInferred = true
            return
        }
        var lost: [StoredProperty<Machine>] = []
        // Their defaults differ each time, so they are not rebuilt from the state.
        var marked: [StoredProperty<Machine>] = []
        var warnings: [String] = []
        for property in StoredProperty<Machine>.variables where !keys.contains(property.name) {
            if property.isStrong, property.isSame(first, second) {
                if !property.isSame(initial, first) { lost.append(property) }
            } else if property.isEncodableLocal(in: first) {
                marked.append(property)
            } else if !(property.type is any Encodable.Type) {
                warnings.append(
                    "\(Machine.self).\(property.name) seems not to be coded, so restoring a snapshot resets it; implement localProperties() to keep it, or to say that it need not be kept"
                )
            }
        }
        let setters = lost.map { ($0, $0.setter(toValueIn: initial)) }
        let markedSetters = marked.map { $0.setter(toValueIn: initial) }
        self.init { restored in
            for set in markedSetters { set(&restored) }
            for (property, set) in setters where property.isSame(restored, first) { set(&restored) }
        }
        self.warnings = warnings
        isInferred = true
    }
}
