package import Raft
internal import RaftCodable

extension StateFingerprint {
    /// The fingerprint of a state machine: its fields if it is `Encodable`, otherwise its own digest.
    @Sendable package static func of(_ machine: Any) -> StateFingerprint {
        let fingerprinter = Fingerprinter()
        let own = (machine as? any HasAgenda)?.addAgenda(to: fingerprinter) ?? machine
        if let state = own as? any Encodable {
            fingerprinter.add(state, as: "")
        } else if let digest = (own as? any StateMachine)?.stateDigest {
            fingerprinter.add(digest, as: "(stateDigest)")
        }
        return fingerprinter.fingerprint
    }
}

private protocol HasAgenda {
    /// Adds the timers and effects, and returns the application.
    func addAgenda(to fingerprinter: Fingerprinter) -> Any
}

extension HostedApplication: HasAgenda {
    fileprivate func addAgenda(to fingerprinter: Fingerprinter) -> Any {
        if timerCount + pendingEffectCount > Fingerprinter.maximumKeyCount {
            fingerprinter.add(timerCount, as: "(timers)")
            fingerprinter.add(pendingEffectCount, as: "(effects)")
        } else {
            fingerprinter.add(context.timers.records, as: "(timers)")
            fingerprinter.add(context.effects.records, as: "(effects)")
        }
        if messageApplier != nil {
            fingerprinter.add(context.messageStore.isEmpty ? 0 : context.messageStore.digest, as: "(messages)")
        }
        return application
    }
}
