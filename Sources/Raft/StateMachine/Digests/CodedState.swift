/// The replicated state of a `Codable` state machine, from which a node takes digests.
package struct CodedState: @unchecked Sendable {
    // @unchecked: it goes to another thread only if it is an independent copy.
    package var value: any Encodable
    /// Whether `value` stays as it is while more commands are applied.
    package let isIndependentCopy: Bool
    private var signature: UInt64

    private init<State: Encodable>(coding state: State) {
        value = state
        isIndependentCopy = TypeShape.isIndependentCopy(state)
        signature = TypeShape.of(State.self).signature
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
    }

    /// See ``StateDigest/scope``.
    package func scope(applicationVersion: UInt32) -> UInt32 {
        let version = CodedDigest.format << 32 | UInt64(applicationVersion)
        return max(1, UInt32(truncatingIfNeeded: StableHash.mix(version, signature)))
    }
}
