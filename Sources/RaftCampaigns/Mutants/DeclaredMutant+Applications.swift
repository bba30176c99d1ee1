extension DeclaredMutant {
    static let ofApplications: [DeclaredMutant] = [
        .init(
            "58.1", "timer-fires-early", "A timer fires with any entry for timers", from: "the rule for timers",
            in: "RaftApplication/Time/TimerTable", profile: .application),
        .init(
            "58.2", "moved-timer-stays", "A timer that was set again keeps its earlier time",
            from: "the rule for timers", in: "RaftApplication/Time/TimerTable", profile: .application),
        .init(
            "58.3", "snapshot-without-timers", "A restored member has no timers", from: "the rule for timers",
            in: "RaftApplication/Hosting/HostedApplication", profile: .application),
        .init(
            "59.1", "time-goes-back", "An entry gets its leader's time even if that is earlier",
            from: "the rule for time", in: "RaftApplication/ApplicationContext", profile: .application),
        .init(
            "59.2", "one-clock-is-enough", "A leader trusts its own clock against a quorum", from: "the rule for time",
            in: "RaftApplication/Time/MemberClocks", profile: .application),
        .init(
            "60.1", "failed-effect-is-done", "An effect that has failed is not tried again",
            from: "the rule for effects", in: "RaftApplication/Hosting/DutyRules", profile: .application),
        .init(
            "60.2", "snapshot-without-effects", "A restored member has no effects", from: "the rule for effects",
            in: "RaftApplication/Hosting/HostedApplication", profile: .application),
        .init(
            "60.3", "effects-share-an-id", "All effects of an entry have one id", from: "the rule for effects",
            in: "RaftApplication/ApplicationContext", profile: .application),
        .init(
            "60.4", "lost-report-not-repeated", "Effects stay in the state if the entry about their end is refused",
            from: "the rule for effects", in: "RaftApplication/Hosting/DutyRules", profile: .application),
    ]
}
