extension StateFingerprint {
    /// The fingerprint of a state machine: its fields if it is `Encodable`, otherwise its own digest.
    @Sendable package static func of(_ machine: any StateMachine) -> StateFingerprint { take(from: machine) }

    private static func take<Machine: StateMachine>(from machine: Machine) -> StateFingerprint {
        let fingerprinter = Fingerprinter()
        let hooks = Machine.machineHooks
        hooks?.forEachAddedField(machine) { name, value in fingerprinter.add(value, as: name) }
        let own = hooks?.programState(machine) ?? machine
        if let state = own as? any Encodable {
            fingerprinter.add(state, as: "")
        } else if let digest = own.stateDigest {
            fingerprinter.add(digest, as: "(stateDigest)")
        }
        return fingerprinter.fingerprint
    }
}
