/// The replicated state of a `Codable` state machine, from which a node takes digests.
package struct CodedState: @unchecked Sendable {
    // @unchecked: it goes to another thread only if it is an independent copy.
    package var value: any Encodable
    /// Whether `value` stays as it is while more commands are applied.
    package let isIndependentCopy: Bool
    /// Whether the state has any object, also one that is not encoded.
    package let holdsObjects: Bool
    /// Nil unless the state is that of actors.
    package var actors: (any CodedActors)?
    private var signature: UInt64
    private var orderSignature: UInt64
    private var spansReleases = false

    private init<State: Encodable>(coding state: State) {
        value = state
        isIndependentCopy = TypeShape.isIndependentCopy(state)
        let shape = TypeShape.of(State.self)
        holdsObjects = shape.holdsObjects
        signature = shape.signature
        orderSignature = shape.orderSignature
    }

    /// Nil if the state machine is not `Codable`, or keeps its state in files: then it encodes only where they are.
    package static func of<Machine: StateMachine>(_ machine: Machine) -> CodedState? {
        if let hooks = Machine.machineHooks { return hooks.codedState(machine) }
        guard type(of: machine).sessions != .kept, machine.lastApplied == nil, let state = machine as? any Codable
        else { return nil }
        return CodedState(coding: state)
    }

    /// Notes that `value` also has values of this type.
    package mutating func include(_ type: Any.Type) {
        signature = StableHash.mix(signature, TypeShape.of(type).signature)
        orderSignature &+= TypeShape.of(type).orderSignature
    }

    /// Lets different releases of an application compare their digests.
    package mutating func spanReleases() {
        spansReleases = true
        guard let actors else { return }
        value = actors
        // The digests of idempotency keys cover their messages.
        for type in actors.messageTypes { orderSignature &+= TypeShape.of(type).orderSignature }
    }

    /// See ``StateDigest/scope``.
    ///
    /// A start of actors allows only changes of types that leave the digest alone. An application may supply a new property in
    /// its own decoder, so its releases are compared only if their types are the same.
    func scope(applicationVersion: UInt32, differsOnPurpose: Bool) -> UInt32 {
        guard spansReleases, !differsOnPurpose else { return scope(applicationVersion: applicationVersion) }
        let types = actors == nil ? signature : orderSignature
        return max(1, UInt32(truncatingIfNeeded: StableHash.mix(~CodedDigest.format, types)))
    }

    /// The scope of one release.
    package func scope(applicationVersion: UInt32) -> UInt32 {
        let version = CodedDigest.format << 32 | UInt64(applicationVersion)
        return max(1, UInt32(truncatingIfNeeded: StableHash.mix(version, signature)))
    }
}
