package import Raft

// Names what an application was doing when it trapped. A name shows no values but an actor's id, because it is logged.

extension TrapSubject {
    /// Its key and its family decide which timers an entry fires. So they come from the encoded form, which all releases share.
    init<Machine: ReplicatedApplication>(timer: Machine.Timer, of _: Machine.Type) {
        let id = ShownValue(timer).id
        let own = Machine.actorHooks?.timer(timer)
        let value: any Encodable = own?.value ?? timer
        let isEnum = Mirror(reflecting: value).displayStyle == .enum
        let name = isEnum ? EncodedCase.name(in: ShownValue(value).bytes[...]) : nil
        let text = "timer \(id) (\(Self.label(of: value))\(Self.owner(own)))"
        self.init(.timer, id, named: name, of: own, or: "\(CodedValue.digest(of: timer))", text: text)
    }

    /// Also stands for `limits(of:)` and `gaveUp` of that effect.
    init<Machine: ReplicatedApplication>(
        effect: Machine.Effect, _ id: EffectID, of _: Machine.Type, in function: String? = nil
    ) {
        let own = Machine.actorHooks?.effect(effect)
        let value: any Encodable = own?.value ?? effect
        let name = Self.caseName(of: value)
        let item = id.description
        let text = "effect \(item) (\(name ?? "\(type(of: value))")\(Self.owner(own)))"
        self.init(.effect, item, named: name, of: own, or: item, text: function.map { "\($0) for \(text)" } ?? text)
    }

    /// - Parameters:
    ///   - name: nil if the type has no cases. All its values then have one name.
    ///   - key: takes the place of the actor in an application that has none.
    private init(
        _ activity: Activity, _ item: String, named name: String?, of own: ActorValue?,
        or key: @autoclosure () -> String, text: String
    ) {
        let name = name ?? (activity == .timer ? "timer" : "effect")
        let family = own.map { "\($0.kind)/\(name)" } ?? name
        self.init(activity, key: own.map { "\(family)/\($0.id)" } ?? key(), family: family, item: item, text: text)
    }

    /// Names an encoded ``ActorQuestion``, which is held for its actor whatever its arguments are.
    package init(actorQuery bytes: [UInt8], named name: String) {
        guard let id = try? CodedValue.message(Addressed.self, from: bytes, isStrict: false).id else {
            self.init(query: bytes, named: name)
            return
        }
        self.init(query: name, of: id)
    }

    package init(message name: String, to kind: String, _ id: String) {
        self.init(
            .command, key: "\(kind)/\(name)/\(id)", family: "\(kind)/\(name)",
            text: "message \(name) to \(kind) \(id.debugDescription)")
    }

    /// - Parameter name: with the actor's kind, as in `account/balance`.
    package init(query name: String, of id: String) {
        self.init(.query, key: "\(name)/\(id)", family: name, text: "query \(name) of \(id.debugDescription)")
    }

    private static func owner(_ own: ActorValue?) -> String {
        own.map { " of \($0.kind) \($0.id.debugDescription)" } ?? ""
    }

    private static func label(of value: Any) -> String { caseName(of: value) ?? "\(type(of: value))" }

    private static func caseName(of value: Any) -> String? {
        let mirror = Mirror(reflecting: value)
        return mirror.displayStyle == .enum ? mirror.children.first?.label ?? "\(value)" : nil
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
        var subject = TrapSubject(rest.rest, of: Command.self)
        if Command.self is any Decodable.Type, subject.family.isEmpty, let name = EncodedCase.key(in: rest.rest) {
            subject = TrapSubject(.command, key: subject.key, family: name, text: "\(subject.text) (\(name))")
        }
        return subject.from(caller)
    }
}
