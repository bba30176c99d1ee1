package import Raft
internal import RaftCodable

// Names what an application was doing when it trapped. A name shows no values but an actor's id, because it is logged.

extension TrapSubject {
    init<Machine: Application>(timer: Machine.Timer, of _: Machine.Type) {
        let id = ShownValue(timer).id
        let label = Self.label(of: timer, inActor: Machine.actorHooks?.timer(timer))
        self.init(.timer, key: id, text: "timer \(id) (\(label))")
    }

    init<Machine: Application>(effect: Machine.Effect, _ id: EffectID, of _: Machine.Type) {
        let label = Self.label(of: effect, inActor: Machine.actorHooks?.effect(effect))
        self.init(.effect, key: "\(id)", family: label, text: "effect \(id) (\(label))")
    }

    init<Machine: Application>(limitsOf effect: Machine.Effect, _ id: EffectID, of machine: Machine.Type) {
        let own = TrapSubject(effect: effect, id, of: machine)
        self.init(.effect, key: own.key, family: "limits of \(own.family)", text: "limits(of:) for \(own.text)")
    }

    init<Machine: Application>(givingUp effect: Machine.Effect, _ id: EffectID, of _: Machine.Type) {
        let label = Self.label(of: effect, inActor: Machine.actorHooks?.effect(effect))
        self.init(.command, key: "gaveUp/\(id)", text: "gaveUp for effect \(id) (\(label))")
    }

    /// Names an encoded query without running the program's code.
    package init(query bytes: [UInt8], named name: String) {
        self.init(.query, key: "\(name)/\(StableHash.fnv(bytes))", family: name, text: "query \(name)")
    }

    /// The same for an ``ActorQuestion``, which is held for its actor whatever its arguments are.
    package init(actorQuery bytes: [UInt8], named name: String) {
        guard let id = try? CodedValue.message(Addressed.self, from: bytes, isStrict: false).id else {
            self.init(query: bytes, named: name)
            return
        }
        self.init(.query, key: "\(name)/\(id)", family: name, text: "query \(name) of \(id.debugDescription)")
    }

    private static func label(of value: Any, inActor own: ActorValue?) -> String {
        guard let own else { return label(of: value) }
        return "\(label(of: own.value)) of \(own.kind) \(own.id.debugDescription)"
    }

    /// The case of an enum, or else the type.
    private static func label(of value: Any) -> String {
        let mirror = Mirror(reflecting: value)
        guard mirror.displayStyle == .enum else { return "\(type(of: value))" }
        return mirror.children.first?.label ?? "\(value)"
    }
}

extension ReplicaTraps {
    /// Why an effect must not run. An actor's effects of one case are held together, because it may ask for more of them.
    func refusal<Machine: Application>(
        ofEffect subject: @autoclosure () -> TrapSubject, in _: Machine.Type
    ) -> RaftError? {
        guard isHolding else { return nil }
        return Machine.actorHooks != nil ? refusal(of: subject(), familyLimit: 1) : refusal(of: subject())
    }
}

private struct Addressed: Codable { var id: String }

extension HostedCommand {
    /// See ``CommandHooks/subject``.
    static func subject(of bytes: ArraySlice<UInt8>) -> TrapSubject? {
        guard case (let kind, var rest)? = try? Envelope.open(bytes) else {
            return TrapSubject(bytes, of: Command.self)
        }
        if case .delivery(let own)? = try? DeliveryEntry(command: bytes), own.refusal == nil {
            return (try? AddressedMessage(decoding: own.message))?.subject
        }
        guard kind == .command, (try? rest.take(Int64.self)) != nil else {
            return TrapSubject(.timer, key: "", text: "an entry for timers and effects")
        }
        let caller = try? Envelope.caller(from: &rest)
        return TrapSubject(rest.rest, of: Command.self).from(caller)
    }
}
