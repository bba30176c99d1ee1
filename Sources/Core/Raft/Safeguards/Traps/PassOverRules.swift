/// Decides from the committed log alone whether an entry is passed over. Pure, so all members come to the same result.
///
/// It is passed over at the first point at which everybody who can have applied it has a standing
/// ``TrapNote/Testimony``: every member with data, of the configuration at the entry and of each one since. A majority
/// is not enough, because one member with another release may have applied the entry and answered its caller.
///
/// Nobody has then applied any entry between that one and the decision. So the held ones among them are passed over, too.
struct PassOverRules: Sendable {
    private struct Member: Hashable {
        let id: NodeID
        /// Nil in a configuration that does not bind it.
        let incarnation: Incarnation?
    }

    private struct Request: Hashable {
        let session: SessionID
        let sequence: UInt64
    }

    let entry: LogID
    private var required: Set<Member> = []
    private(set) var standing: [UInt64: TrapNote.Testimony] = [:]
    private(set) var withdrawn: Set<UInt64> = []
    private(set) var isDecided = false
    /// The commands that were read, if they have a session.
    private var requests: [LogID: Request] = [:]
    private var knowsMembers = true

    /// - Parameter configuration: in force before the entry.
    init(_ entry: LogID, in configuration: ClusterConfiguration) {
        self.entry = entry
        require(configuration)
    }

    /// The members that the decision waits for.
    var missing: [NodeID] {
        required.filter { member in
            !standing.values.contains {
                $0.member == member.id && $0.incarnation == member.incarnation ?? $0.incarnation
            }
        }.map(\.id).sorted()
    }

    /// The entry, the held entries behind it, and the retries of their commands before the decision.
    var passed: Set<LogID> {
        let named = Set(standing.values.flatMap(\.heldEntries).filter { $0.index > entry.index } + [entry])
        let repeated = Set(named.compactMap { requests[$0] })
        return named.union(requests.filter { repeated.contains($0.value) }.keys)
    }

    /// The timers that have trapped.
    var timers: Set<String> { Set(standing.values.map(\.timer)).subtracting([""]) }

    /// Takes the entry itself, and then each one after it.
    mutating func read(_ next: Entry) {
        guard !isDecided, knowsMembers else { return }
        switch next.kind {
        case .configuration:
            guard let configuration = try? ClusterConfiguration(decoding: next.payload) else {
                knowsMembers = false
                return
            }
            require(configuration)
        case .sessionCommand:
            guard let found = try? SessionRequest(decoding: next.payload) else { return }
            requests[next.id] = Request(session: found.session, sequence: found.sequence)
        case .blank:
            switch TrapNote(next.payload) {
            case .testimony(let testimony)? where testimony.entry == entry && !withdrawn.contains(testimony.number):
                standing[testimony.number] = testimony
                isDecided = missing.isEmpty
            case .withdrawal(let number)?:
                withdrawn.insert(number)
                standing[number] = nil
            default: break
            }
        case .command, .session: break
        }
    }

    private mutating func require(_ configuration: ClusterConfiguration) {
        for member in configuration.members where !member.isWitness {
            required.insert(Member(id: member.id, incarnation: member.incarnation))
        }
    }
}
