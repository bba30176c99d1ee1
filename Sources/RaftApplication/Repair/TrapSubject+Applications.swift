package import Raft
internal import RaftCodable

// Names what an application was doing when it trapped. A name shows no values but an actor's id, because it is logged.

extension TrapSubject {
    init(timer: some Encodable) {
        let id = ShownValue(timer).id
        self.init(.timer, key: id, text: "timer \(id) (\(Self.label(of: timer)))")
    }

    init(effect: some Any, _ id: EffectID) {
        let label = Self.label(of: effect)
        self.init(.effect, key: "\(id)", family: label, text: "effect \(id) (\(label))")
    }

    init(limitsOf effect: some Any, _ id: EffectID) {
        let own = TrapSubject(effect: effect, id)
        self.init(.effect, key: own.key, family: "limits of \(own.family)", text: "limits(of:) for \(own.text)")
    }

    init(givingUp effect: some Any, _ id: EffectID) {
        self.init(.command, key: "gaveUp/\(id)", text: "gaveUp for effect \(id) (\(Self.label(of: effect)))")
    }

    /// Names an encoded query without running the program's code.
    package init<Asked: Query>(query bytes: [UInt8], of _: Asked.Type) {
        let name = Asked.queryName
        guard Asked.self is any ActorsQuestion.Type,
            let id = try? CodedValue.message(Addressed.self, from: bytes, isStrict: false).id
        else {
            self.init(.query, key: "\(name)/\(StableHash.fnv(bytes))", family: name, text: "query \(name)")
            return
        }
        self.init(.query, key: "\(name)/\(id)", family: name, text: "query \(name) of \(id.debugDescription)")
    }

    /// The case of an enum, or else the type.
    private static func label(of value: Any) -> String {
        if let part = value as? any PartOfActor {
            let (kind, id, own) = part.place
            return "\(label(of: own)) of \(kind) \(id.debugDescription)"
        }
        let mirror = Mirror(reflecting: value)
        guard mirror.displayStyle == .enum else { return "\(type(of: value))" }
        return mirror.children.first?.label ?? "\(value)"
    }
}

extension ReplicaTraps {
    /// Why an effect must not run. An actor's effects of one case are held together, because it may ask for more of them.
    func refusal(of subject: @autoclosure () -> TrapSubject, about effect: some Any) -> RaftError? {
        guard isHolding else { return nil }
        return effect is any PartOfActor ? refusal(of: subject(), familyLimit: 1) : refusal(of: subject())
    }
}

private struct Addressed: Codable { var id: String }

private protocol ActorsQuestion {}
extension ActorQuestion: ActorsQuestion {}

private protocol PartOfActor { var place: (kind: String, id: String, value: Any) { get } }

extension ActorGroup.Timer: PartOfActor {
    fileprivate var place: (kind: String, id: String, value: Any) { (kind, id.text, value) }
}

extension ActorGroup.Effect: PartOfActor {
    fileprivate var place: (kind: String, id: String, value: Any) { (kind, id, value) }
}

extension HostedCommand: NamedCommand {
    package static func subject(of bytes: ArraySlice<UInt8>) -> TrapSubject? {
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
