internal import Raft

/// One actor, as an administrator sees it.
package struct ActorReport: Codable, Equatable, Sendable {
    package struct Timer: Codable, Equatable, Sendable {
        /// As in `raft timer list`.
        package var id, value: String
        package var readableValue: String?
        /// In seconds since 1970; nil if it is held.
        package var due: Int64?
    }

    package struct Effect: Codable, Equatable, Sendable {
        /// As in `raft effect list`.
        package var id, value: String
        package var readableValue: String?
        package var failureCount: Int
        package var problem: String?
    }

    /// With these limits it fits into one answer.
    package static let maximumStateBytes = 3 << 20
    package static let maximumItemCount = 100

    /// The host that leads the actor's group.
    package var host: UInt64
    package var exists: Bool
    /// As readable JSON, except from a host of 0.8.0.
    package var state: String?
    /// Only from a host of 0.8.0, if there is room for it.
    package var readableState: String?
    /// Why the state of an actor that exists is not shown.
    package var problem: String?
    /// The first ones; held timers and failing effects come first.
    package var timers: [Timer] = []
    package var effects: [Effect] = []
    package var timerCount = 0, effectCount = 0
    /// Its messages to other actors that are not confirmed.
    package var backlog = 0
}

extension ActorReport {
    /// Runs the program's code.
    mutating func add(state: (any ReplicatedActor)?) {
        guard let state else {
            if exists { problem = "its saved form cannot be decoded" }
            return
        }
        do { self.state = try CodedValue.json(state, style: .readable, maximumBytes: Self.maximumStateBytes) } catch {
            problem = error.message.cut(toBytes: 1000)
        }
    }

    /// Runs the program's code.
    ///
    /// - Parameter birth: nil if the actor does not exist. The timers of a removed one never fire, but its effects still run.
    mutating func add<Service>(
        agenda context: ApplicationContext<ActorGroup<Service>>, of kind: String, _ id: ActorID, birth: UInt64?,
        failures: [EffectID: SchedulerRules.Failure]
    ) {
        let set = birth.map(context.timers.records(of:)) ?? []
        timers = (set.filter(\.isHeld) + set.filter { !$0.isHeld }).prefix(Self.maximumItemCount).map {
            Timer(
                id: ShownValue($0.timer).id, value: $0.timer.value.shownText,
                readableValue: $0.timer.value.readableText,
                due: $0.isHeld ? nil : LeaderTime(nanoseconds: $0.due).sinceEpoch.components.seconds)
        }
        let pending = context.effects.records.filter { $0.effect.kind == kind && ActorID($0.effect.id) == id }
            .map { record in
                let place = EffectID(index: LogIndex(record.index), number: record.number)
                return (id: context.effects.slot(place)?.id ?? place, value: record.effect.value)
            }
        let ordered = pending.filter { failures[$0.id] != nil } + pending.filter { failures[$0.id] == nil }
        effects = ordered.prefix(Self.maximumItemCount).map {
            Effect(
                id: "\($0.id)", value: $0.value.shownText, readableValue: $0.value.readableText,
                failureCount: failures[$0.id]?.count ?? 0,
                problem: failures[$0.id]?.reason.cut(toBytes: 1000))
        }
        (timerCount, effectCount) = (set.count, pending.count)
        backlog = context.messageStore.backlog(of: ActorAddress(kind: kind, id: id.text))
    }
}

extension Encodable {
    fileprivate var shownText: String { ShownValue(self).text }
    fileprivate var readableText: String? { try? CodedValue.json(self, style: .readable, maximumBytes: 1024) }
}
