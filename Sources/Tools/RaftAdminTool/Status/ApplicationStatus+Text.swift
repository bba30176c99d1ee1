extension ApplicationStatus {
    var notes: [String] {
        ["timers: \(timerCount), pending effects: \(effectCount), time offset: \(offsetMilliseconds / 1000) s"]
            + problems
    }

    var fields: [JSON.Field] {
        let own: [JSON.Field] = [
            .init("timers", .number(timerCount)), .init("heldTimers", .number(heldTimerCount)),
            .init("pendingEffects", .number(effectCount)), .init("failingEffects", .number(failingEffectCount)),
            .init("timeOffsetMilliseconds", .number(offsetMilliseconds)),
            .init("problems", .array(problems.map { .string($0) })),
        ]
        return [.init("application", .object(own))]
    }
}
