internal import Raft

/// A run of the simulation, saved as text: the seed, every setting of its profile, and its faults.
///
/// The shrinker prints a failing run in this format, so that it can be kept in a file and repeated. The first line that
/// is not a comment is, for example, `simulation of seed 46, 900 events`. It is followed by one line for each setting,
/// and by the faults as `at …: …` lines.
///
/// Every setting must be present, so that nothing depends on a default. The only exceptions are settings that were
/// added to the format later: if one is missing, the value is used that had been in effect until then.
package struct SavedRun: Sendable {
    package var seed: UInt64
    package var events: Int
    package var profile: SimulationProfile
    package var faults: [TimedFault]

    package init(seed: UInt64, events: Int, profile: SimulationProfile, faults: [TimedFault]) {
        self.seed = seed
        self.events = events
        self.profile = profile
        self.faults = faults
    }

    static let opening = "simulation of seed "

    /// The text that `init(name:lines:)` reads.
    package var text: String {
        let settings = ProfileField.all.map { "\($0.name) \($0.write(profile))" }
        return (["\(Self.opening)\(seed), \(events) events"] + settings + faults.map(\.description))
            .joined(separator: "\n") + "\n"
    }

    /// - Parameter lines: The lines of the file `name`.
    /// - Throws: If a line is neither a setting nor a fault, or if a setting is missing or repeated.
    init(name: String, lines: [String]) throws(ScenarioFailure) {
        func refuse(_ position: Int, _ reason: String) -> ScenarioFailure {
            ScenarioFailure(name: name, line: position + 1, text: lines[position], reason: reason, nodes: [])
        }
        var opening: (at: Int, seed: UInt64, events: Int)?
        var profile = SimulationProfile(seed: 0)
        var faults: [TimedFault] = []
        var missing = ProfileField.all
        for (position, line) in lines.enumerated() {
            let content = Self.withoutComment(line)
            if content.isEmpty { continue }
            if content.hasPrefix(Self.opening) {
                let words = content.dropFirst(Self.opening.count).split { $0 == " " || $0 == "," }
                guard opening == nil, words.count == 3, words[2] == "events", let seed = UInt64(words[0]),
                    let events = Int(words[1]), events > 0
                else { throw refuse(position, "expected exactly one line such as \"\(Self.opening)46, 900 events\"") }
                opening = (position, seed, events)
            } else if content.hasPrefix("at ") {
                guard let fault = TimedFault(parsing: content) else { throw refuse(position, "this is not a fault") }
                faults.append(fault)
            } else {
                guard let at = missing.firstIndex(where: { content.hasPrefix("\($0.name) ") }) else {
                    throw refuse(position, "this is not a setting of a simulation, or it is repeated")
                }
                let field = missing.remove(at: at)
                guard field.read(String(content.dropFirst(field.name.count + 1)), &profile) else {
                    throw refuse(position, "this is not a valid value for \(field.name)")
                }
            }
        }
        guard let opening else { throw refuse(0, "the line \"\(Self.opening)…\" is missing") }
        let unsaid = missing.filter { $0.fallback == nil }.map(\.name)
        guard unsaid.isEmpty else { throw refuse(opening.at, "missing settings: \(unsaid.joined(separator: ", "))") }
        for field in missing { _ = field.read(field.fallback ?? "", &profile) }
        self.init(seed: opening.seed, events: opening.events, profile: profile, faults: faults)
    }

    /// Whether these lines are a saved run, not the statements of a scenario.
    static func isOne(_ lines: [String]) -> Bool {
        lines.first { !withoutComment($0).isEmpty }?.hasPrefix(opening) ?? false
    }

    private static func withoutComment(_ line: String) -> String {
        var content = line.prefix { $0 != "#" }
        while content.last == " " { content.removeLast() }
        return String(content)
    }
}

/// One setting of a profile, written as a line of text.
private struct ProfileField: Sendable {
    let name: String
    let write: @Sendable (SimulationProfile) -> String
    /// Returns false if the text is not a valid value.
    let read: @Sendable (String, inout SimulationProfile) -> Bool
    /// The value to use if an older text does not have this setting. Nil if every text has it.
    var fallback: String?

    private func orElse(_ text: String) -> ProfileField {
        var copy = self
        copy.fallback = text
        return copy
    }

    private typealias Path<Value> = WritableKeyPath<SimulationProfile, Value> & Sendable

    private static func field<Value>(
        _ name: String, _ path: any Path<Value>, _ write: @escaping @Sendable (Value) -> String,
        _ read: @escaping @Sendable (String) -> Value?
    ) -> ProfileField {
        ProfileField(name: name) {
            write($0[keyPath: path])
        } read: { text, profile in
            guard let value = read(text) else { return false }
            profile[keyPath: path] = value
            return true
        }
    }

    private static func number(_ name: String, _ path: any Path<Int>, from least: Int = 0) -> ProfileField {
        field(name, path, { "\($0)" }, { Int($0).flatMap { $0 >= least ? $0 : nil } })
    }

    private static func count(_ name: String, _ path: any Path<Int?>) -> ProfileField {
        @Sendable func read(_ text: String) -> Int?? {
            if text == "never" { return .some(nil) }
            guard let count = Int(text), count > 0 else { return nil }
            return .some(count)
        }
        return field(name, path, { $0.map { "\($0)" } ?? "never" }, read)
    }

    private static func flag(_ name: String, _ path: any Path<Bool>) -> ProfileField {
        field(name, path, { $0 ? "yes" : "no" }, { $0 == "yes" ? true : $0 == "no" ? false : nil })
    }

    private static func time(_ name: String, _ path: any Path<Int64>) -> ProfileField {
        field(name, path, { Fault.text($0) }, nanoseconds)
    }

    private static func duration(_ name: String, _ path: any Path<Duration>) -> ProfileField {
        field(name, path, { Fault.text($0.nanoseconds) }, { nanoseconds($0).map { .nanoseconds($0) } })
    }

    private static func times(_ name: String, _ path: any Path<ClosedRange<Int64>>) -> ProfileField {
        field(name, path, { "\(Fault.text($0.lowerBound)) .. \(Fault.text($0.upperBound))" }, range)
    }

    private static func nanoseconds(_ text: some StringProtocol) -> Int64? {
        guard case .pause(_, let time) = Fault(parsing: "pause 1 for \(text)") else { return nil }
        return time
    }

    private static func range(_ text: String) -> ClosedRange<Int64>? {
        guard case .slowDisk(_, let range) = Fault(parsing: "slow disk of 1 to \(text)") else { return nil }
        return range
    }

    static let all: [ProfileField] =
        [
            field("drawn from", \.name, { $0.rawValue }, { SimulationProfile.Name(rawValue: $0) }),
            number("nodes", \.nodeCount, from: 1),
            number("spare nodes", \.spareCount),
            field("faults", \.faults, { $0.description }, { FaultKinds(parsing: $0) }),
            time("time between faults", \.faultPause),
            flag("disturbed", \.isDisturbed),
            flag("quiet at the end", \.isQuietAtEnd),
            flag("heals a quorum only", \.healsCoreOnly),
            flag("long windows", \.hasLongWindows),
            flag("one comes back", \.hasReturn),
            times("network takes", \.network.delay),
            number("network loses of 1000", \.network.lossPerMille),
            number("network repeats of 1000", \.network.duplicatePerMille),
            number("network delays of 1000", \.network.strayPerMille),
            times("network delays by", \.network.strayDelay),
            flag("network keeps order", \.network.isOrdered),
            flag("replies slip through", \.network.letsRepliesSlip),
            time("network keepalive", \.network.keepalive),
            times("disks take", \.diskLatency),
            times("slow machines take", \.applyLatency),
            number("slow machines", \.slowMachines),
            number("segment bytes", \.segmentBytes, from: 4096),
            flag("segments ahead", \.preparesSegments),
            flag("snapshots", \.makesSnapshots),
            field(
                "preferences", \.preferences, { $0.isEmpty ? "none" : $0.map { "\($0)" }.joined(separator: ", ") },
                { text in
                    if text == "none" { return [] }
                    let words = text.split(separator: ",").map { String($0.drop { $0 == " " }) }
                    let preferences = words.compactMap { word in
                        [LeadershipPreference.ordinary, .preferred, .never].first { "\($0)" == word }
                    }
                    return preferences.count == words.count ? preferences : nil
                }),
            duration("preference interval", \.configuration.preferenceInterval),
            duration("steady interval", \.configuration.steadyInterval),
            flag("learners are promoted", \.configuration.promotesLearners),
            field(
                "lease window", \.leaseWindow, { $0.map { Fault.text($0.nanoseconds) } ?? "none" },
                { text in text == "none" ? .some(nil) : nanoseconds(text).map { .nanoseconds($0) } }),
            number("clock drift ppm", \.configuration.maximumClockDrift),
            number("clients", \.workload.clientCount),
            number("clients with sessions", \.workload.sessionClientCount),
            flag("sessions send batches", \.workload.sendsBatches).orElse("no"),
            number("sessions at most", \.configuration.maximumSessions, from: 1),
            number("replies of a session", \.configuration.maximumSessionReplies, from: 1),
            number("reply bytes of a session", \.configuration.maximumSessionReplyBytes, from: 1),
            duration("session timeout", \.configuration.sessionTimeout),
            times("clients think", \.workload.pause),
            time("clients wait", \.workload.patience),
            time("sessions fall silent for", \.workload.silence),
            number("keys", \.workload.keyCount, from: 1),
            number("padding", \.workload.padding),
            field(
                "election timeout", \.configuration.electionTimeout,
                { "\(Fault.text($0.lowerBound.nanoseconds)) .. \(Fault.text($0.upperBound.nanoseconds))" },
                { range($0).map { .nanoseconds($0.lowerBound)...(.nanoseconds($0.upperBound)) } }),
            duration("heartbeat", \.configuration.heartbeatInterval),
            number("append bytes", \.configuration.maximumAppendBytes, from: 1),
            number("appends in flight", \.configuration.maximumInflightAppends, from: 1),
            number("bytes in flight", \.configuration.maximumInflightBytes, from: 1),
            number("tail bytes", \.configuration.maximumTailBytes),
            number("apply bytes", \.configuration.maximumApplyBytes, from: 1),
            number("uncommitted bytes", \.configuration.maximumUncommittedBytes, from: 1),
            number("waiting calls", \.configuration.maximumWaitingCalls, from: 1),
            number("replication lag", \.configuration.maximumReplicationLag),
            count("snapshot after entries", \.configuration.snapshotPolicy.entryCount),
            count("snapshot after bytes", \.configuration.snapshotPolicy.logBytes).orElse("never"),
            field(
                "snapshot after time", \.configuration.snapshotPolicy.interval,
                { $0.map { Fault.text($0.nanoseconds) } ?? "never" },
                { text in text == "never" ? .some(nil) : nanoseconds(text).map { .nanoseconds($0) } }
            ).orElse("never"),
            field("settings drawn for each node from", \.variation, { "\($0)" }, { UInt64($0) }).orElse("0"),
            field("in the end", \.finale, { $0.rawValue }, { SimulationProfile.Finale(rawValue: $0) }).orElse("healed"),
            number("kept entries", \.configuration.maximumKeptEntries),
            number("held bytes", \.configuration.maximumHeldBytes),
            number("snapshot piece bytes", \.configuration.snapshotPieceBytes, from: 1),
            number("snapshot pieces in flight", \.configuration.maximumInflightSnapshotPieces, from: 1),
        ] + places

    private static let places: [ProfileField] = [
        number("zones", \.layout.zoneCount).orElse("0"),
        field(
            "between zones", \.layout.delays, { $0.map { Fault.text($0) }.joined(separator: ", ") },
            { text in
                let delays = text.split(separator: ",").compactMap { nanoseconds($0.drop { $0 == " " }) }
                return delays.count == 3 ? delays : nil
            }
        ).orElse("0 ns, 0 ns, 0 ns"),
        time("jitter between zones", \.layout.jitter).orElse("0 ns"),
        number("lost of 1000 between zones", \.layout.lossPerMille).orElse("0"),
        number("bytes per second between zones", \.layout.bytesPerSecond).orElse("0"),
        field(
            "bounds of derived timers", \.layout.timingBounds,
            { "\(Fault.text($0.lowerBound.nanoseconds)) .. \(Fault.text($0.upperBound.nanoseconds))" },
            { range($0).map { .nanoseconds($0.lowerBound)...(.nanoseconds($0.upperBound)) } }
        ).orElse("400 ms .. 10 s"),
        number("preferred zone", \.layout.preferredZone).orElse("0"),
        number("copies in zones", \.layout.durableZones, from: 1).orElse("1"),
        field("places change by", \.layout.changes, { "\($0)" }, { UInt64($0) }).orElse("0"),
        number("witness", \.layout.witness).orElse("0"),
        flag("places are recorded at first", \.layout.isRecorded).orElse("yes"),
        field("slower for good", \.slowdown, { $0.rawValue }, { SimulationProfile.Slowdown(rawValue: $0) })
            .orElse("nothing"),
        number("older releases", \.olderNodes).orElse("0"),
    ]
}

extension FaultKinds {
    /// Reads the text written by ``description``. Returns nil for anything else.
    init?(parsing text: String) {
        self = []
        if text == Self().description { return }
        var rest = text[...]
        while !rest.isEmpty {
            let end = rest.firstIndex(of: ",") ?? rest.endIndex
            guard let kind = Self.named(rest[..<end].drop { $0 == " " }) else { return nil }
            insert(kind)
            rest = rest[end...].dropFirst()
        }
    }
}
