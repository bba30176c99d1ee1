/// Whether a node's ``Configuration/zone`` has changed, which may mean that the node has moved.
///
/// A setting that merely differs from the record proves nothing, because an operator may have corrected the record. So the
/// node remembers its setting, and replaces it by a changed one only when the record agrees. Until then it names the new
/// zone to its leader; see ``DataCopies/changedZone(of:)``.
enum ZoneSetting: Sendable {
    case remembered
    /// It contradicts nothing, and is remembered once the node has a recorded zone.
    case new
    case changed

    /// - Parameter remembered: The ``fingerprint(of:)`` of the earlier setting; nil if none is remembered.
    init(_ settings: Configuration, remembered: UInt64?) {
        if settings.environment.share != nil {
            // The groups of a host follow its setting, so the record is the earlier setting.
            self = settings.zone == nil ? .remembered : .changed
        } else if remembered == Self.fingerprint(of: settings.zone) {
            self = .remembered
        } else {
            self = remembered == nil || settings.zone == nil ? .new : .changed
        }
    }

    static func fingerprint(of zone: String?) -> UInt64 { zone.map { ZoneID($0).stableHash } ?? 1 }
}

extension NodeState {
    /// This node's setting, from its change until the record agrees.
    var changedZone: String? { zoneSetting == .changed ? settings.zone : nil }

    /// The zone that this node names to its leader.
    ///
    /// A single node names an unchanged zone only until one is recorded, because `raft member zone` corrects the record. The
    /// groups of a host follow its setting, by which they are placed.
    var namedZone: String? {
        guard zoneSetting != .changed, let recorded = membership.current?.zone(of: me) else { return settings.zone }
        return settings.environment.share != nil && settings.zone != recorded ? settings.zone : nil
    }

    /// Whether the leader of this term has replaced the recorded zone of a member, and has not committed that yet.
    var isCorrectingZone: Bool {
        guard !isConfigurationCommitted, membership.currentID.term == currentTerm, let current = membership.current,
            let before = membership.newest(committedThrough: membership.currentID.index.previous)
        else { return false }
        return current.members.contains { member in before.zone(of: member.id).map { $0 != member.zone } ?? false }
    }

    /// Called at the end of each step, until the setting is remembered.
    @inline(never)
    mutating func rememberZoneSetting(_ effects: inout Effects) {
        guard let recorded = membership.current?.zone(of: me) else { return }
        if zoneSetting == .changed {
            // A record from before this term may have been replaced.
            guard isConfigurationCommitted, log.term(at: commitIndex) == currentTerm,
                ZoneID.areSame(recorded, settings.zone)
            else { return }
        }
        zoneSetting = .remembered
        if settings.environment.share == nil { effects.add(.rememberZone(ZoneSetting.fingerprint(of: settings.zone))) }
    }
}
