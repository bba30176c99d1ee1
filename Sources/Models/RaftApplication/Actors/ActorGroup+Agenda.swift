internal import Raft

// Timers and effects are coded under the name of their kind, so that the fields of different kinds are compared apart.

extension ActorGroup {
    /// A timer of any actor.
    public struct Timer: Codable, Hashable, Sendable {
        let kind: String
        let id: ActorID
        let birth: UInt64
        let value: any Codable & Hashable & Sendable

        /// Whether both are the same timer of the same actor.
        public static func == (a: Timer, b: Timer) -> Bool {
            func isSame<Value: Equatable>(_ value: Value) -> Bool { value == b.value as? Value }
            // One entry creates at most one actor.
            return a.birth == b.birth && isSame(a.value)
        }

        /// Hashes what `==` compares.
        public func hash(into hasher: inout Hasher) {
            hasher.combine(birth)
            value.hash(into: &hasher)
        }
    }

    /// An effect of any actor.
    public struct Effect: Codable, Sendable {
        package let kind: String
        package let id: String
        package let value: any Codable & Sendable

        /// The effect, if it is of this kind.
        package func value<Target: ReplicatedActor>(of _: Target.Type) -> Target.Effect? {
            kind == Target.kind ? value as? Target.Effect : nil
        }

        var limits: EffectLimits {
            func own<Target: ReplicatedActor>(_ type: Target.Type) -> EffectLimits? { value(of: type).map(type.limits) }
            let type = try? ActorCatalog.of(Service.self).kind(named: kind).type
            var limits = type.flatMap { own($0) } ?? EffectLimits()
            limits.queue = limits.queue.isEmpty ? kind : "\(kind)/\(limits.queue)"
            return limits
        }

        /// What the receiver gets. An ``EffectID`` from below cluster version 8 is unique only in its group.
        package func key(_ effect: EffectID) -> String {
            effect.key?.text ?? "\(Service.groupIndex(of: kind, id)).\(effect)"
        }
    }
}

extension ActorGroup.Timer {
    /// Reads `{kind: {id, birth, value}}`.
    public init(from decoder: any Decoder) throws {
        let (type, fields) = try decoder.fields(of: Service.self)
        self.init(
            kind: type.kind, id: try fields.decode(ActorID.self, forKey: .id),
            birth: try fields.decode(UInt64.self, forKey: .birth), value: try type.timer(in: fields))
    }

    /// Writes `{kind: {id, birth, value}}`. An effect has the same form without the birth.
    public func encode(to encoder: any Encoder) throws {
        var fields = try encoder.fields(kind, id.text, value)
        try fields.encode(birth, forKey: .birth)
    }
}

extension ActorGroup.Effect {
    /// Reads `{kind: {id, value}}`.
    public init(from decoder: any Decoder) throws {
        let (type, fields) = try decoder.fields(of: Service.self)
        self.init(kind: type.kind, id: try fields.decode(String.self, forKey: .id), value: try type.effect(in: fields))
    }

    /// Writes `{kind: {id, value}}`.
    public func encode(to encoder: any Encoder) throws { _ = try encoder.fields(kind, id, value) }
}

struct KindKey: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init(_ kind: String) { stringValue = kind }
    init?(stringValue: String) { self.init(stringValue) }
    init?(intValue: Int) { nil }
}

private enum Field: CodingKey { case id, birth, value }

extension Encoder {
    fileprivate func fields(_ kind: String, _ id: String, _ value: any Encodable) throws -> KeyedEncodingContainer<
        Field
    > {
        var kinds = container(keyedBy: KindKey.self)
        var fields = kinds.nestedContainer(keyedBy: Field.self, forKey: KindKey(kind))
        try fields.encode(id, forKey: .id)
        try fields.encode(value, forKey: .value)
        return fields
    }
}

extension Decoder {
    fileprivate func fields<Service: ActorService>(
        of _: Service.Type
    ) throws -> (any ReplicatedActor.Type, KeyedDecodingContainer<Field>) {
        let kinds = try container(keyedBy: KindKey.self)
        let kind = try ActorCatalog.of(Service.self).kind(named: kinds.allKeys.first?.stringValue ?? "")
        return (kind.type, try kinds.nestedContainer(keyedBy: Field.self, forKey: KindKey(kind.name)))
    }
}

extension ReplicatedActor {
    fileprivate static func timer(in fields: KeyedDecodingContainer<Field>) throws -> any Codable & Hashable & Sendable
    {
        try fields.decode(Timer.self, forKey: .value)
    }

    fileprivate static func effect(in fields: KeyedDecodingContainer<Field>) throws -> any Codable & Sendable {
        try fields.decode(Effect.self, forKey: .value)
    }
}
