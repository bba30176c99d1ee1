internal import Logging
internal import Raft

/// Makes a member stop serving while its own certificate is revoked.
///
/// The others no longer talk to it, so it would never hear of a recovery, and could form a second cluster with other revoked
/// members. It finds out from a list, or from the TLS alert of a member whose certificate it has verified.
///
/// An alert has no authority's signature, so it is neither stored nor passed on. It counts until that member admits this one
/// again, or until the certificate is replaced.
final class SelfFence: Sendable {
    private struct Refusal {
        let context: TLSContext
        /// The material with which this member has dialled.
        let presented: TLSMaterial

        var isCurrent: Bool { presented.chain.map(\.fingerprint) == context.current.chain.map(\.fingerprint) }
    }

    private let contexts: [TLSContext]
    private let logger: Logger
    /// By the address of the member that has refused.
    private let refusals = Locked<[String: Refusal]>([:])

    init(_ contexts: [TLSContext], logger: Logger) {
        self.contexts = contexts
        self.logger = logger
    }

    /// Takes the result of an attempt to connect to a member; `failure` is nil after a success.
    func dialled(_ address: String, with context: TLSContext, presenting material: TLSMaterial, failure: RPCStatus?) {
        if failure?.isOwnRevocation == true {
            refusals.withLock { $0[address] = Refusal(context: context, presented: material) }
            update()
        } else if failure?.isAfterAdmission != false, refusals.withLock({ $0.removeValue(forKey: address) }) != nil {
            // The other member may be fenced itself, and two must not keep each other so.
            update()
        }
    }

    /// Call it when the certificates or the revocations may have changed.
    func update() {
        refusals.withLock { refusals in
            refusals = refusals.filter(\.value.isCurrent)
            let reported = refusals.keys.min().map {
                "certificate is revoked, according to the member at \($0); issue a new one"
            }
            let cause = contexts.compactMap(\.listedOwnRevocation).first ?? reported
            let wasFenced = contexts.contains { $0.fence != nil }
            for context in contexts { context.setFence(because: cause) }
            if let cause, !wasFenced { logger.error("this member stops serving: its own \(cause)") }
            if cause == nil, wasFenced { logger.notice("this member serves again: its certificate is accepted") }
        }
    }
}

extension TLSContext {
    /// Why this member serves only operators; nil if it serves everybody.
    package var fence: String? { fenceCause.withLock { $0 }.map { "its own \($0)" } }

    /// Operators still get in, to see the reason and to send lists.
    func fence(against other: Principal) -> String? {
        switch other.certificateRole {
        case .peer, .client, .clientRead: fence
        case .admin, .metrics, .observer, .backup: nil
        }
    }

    fileprivate func setFence(because cause: String?) {
        // A connection is registered before it asks for the fence, so none slips between these two steps.
        guard fenceCause.withLock({ exchange(&$0, with: cause) }) == nil, cause != nil else { return }
        _ = live.drop { fence(against: $0.principal).map { Expulsion(reason: $0, isSudden: true) } }
    }
}
