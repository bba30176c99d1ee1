/// What members tell each other about traps. It is the payload of a blank entry.
package enum TrapNote: Hashable, Sendable {
    /// A member's promise: it has trapped at the entry, has never applied it, and will not unless it withdraws this.
    package struct Testimony: Hashable, Sendable {
        var number: UInt64
        package var entry: LogID
        package var member: NodeID
        var incarnation: Incarnation
        /// The ``TrapSubject/item`` of the timer or the effect that has trapped; empty for anything else.
        var timer: String
        /// Later entries whose name is held. They were accepted before the hold, and each could cost another restart.
        var heldEntries: [LogID] = []
    }

    case testimony(Testimony)
    /// Cancels the testimony with this number, even one that comes later in the log. Or ends the hold of a hang.
    case withdrawal(number: UInt64)
    /// The entry was passed over. Warns a member that has joined since, and has applied it.
    case passed(LogID)
    /// Asks the others not to run what has trapped or hangs outside an entry.
    case hold(number: UInt64, build: String, TrapSubject)

    /// A note is forwarded like an operation on a session, none of which begins with this byte.
    static let tag: UInt8 = 0x80

    var encoded: [UInt8] {
        var bytes = [Self.tag]
        switch self {
        case .testimony(let testimony):
            bytes.append(1)
            bytes.put(testimony.number)
            bytes.put(testimony.entry)
            bytes.put(testimony.member.rawValue)
            bytes.put(testimony.incarnation.rawValue)
            bytes.put(testimony.timer)
            for entry in testimony.heldEntries { bytes.put(entry) }
        case .withdrawal(let number):
            bytes.append(2)
            bytes.put(number)
        case .passed(let entry):
            bytes.append(3)
            bytes.put(entry)
        case .hold(let number, let build, let subject):
            bytes.append(4)
            bytes.put(number)
            bytes.put(build)
            bytes.put(subject)
        }
        return bytes
    }

    /// Nil for anything else, such as the empty payload of an ordinary blank entry.
    package init?(_ payload: ArraySlice<UInt8>) {
        guard payload.first == Self.tag else { return nil }
        var rest = ByteReader(payload.dropFirst(), of: "note")
        do throws(RaftError) {
            switch try rest.take(UInt8.self) {
            case 1:
                var testimony = Testimony(
                    number: try rest.take(UInt64.self), entry: try rest.takeLogID(),
                    member: NodeID(try rest.take(UInt64.self)),
                    incarnation: Incarnation(rawValue: try rest.take(UInt64.self)), timer: try rest.takeText())
                while !rest.rest.isEmpty { testimony.heldEntries.append(try rest.takeLogID()) }
                self = .testimony(testimony)
            case 2: self = .withdrawal(number: try rest.take(UInt64.self))
            case 3: self = .passed(try rest.takeLogID())
            case 4: self = .hold(number: try rest.take(UInt64.self), build: try rest.takeText(), try rest.takeSubject())
            default: return nil
            }
            try rest.end()
        } catch { return nil }
    }

    package var text: String {
        switch self {
        case .testimony(let testimony): "node \(testimony.member) has trapped at entry \(testimony.entry)"
        case .withdrawal: "a member takes back its report of a trap or a hang"
        case .passed(let entry): "entry \(entry) was passed over"
        case .hold(_, _, let subject): "on a member, \(subject.report)"
        }
    }
}
