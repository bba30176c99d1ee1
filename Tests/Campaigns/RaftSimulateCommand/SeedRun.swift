import ArgumentParser
import Foundation
import RaftCampaigns
import RaftKeyValueSimulation
import RaftServiceSimulation

/// A seed and the settings that together determine a run.
struct SeedRun: Hashable, Sendable {
    var seed: UInt64
    var nodes: Int?
    var events: Int
    var profile: RunKind

    init(_ seed: UInt64, nodes: Int? = nil, events: Int = 10_000, profile: RunKind = .swarm) {
        self.seed = seed
        self.nodes = nodes
        self.events = events
        self.profile = profile
    }

    func simulation(onLine: (@Sendable (String) -> Void)? = nil) throws -> Simulation {
        if profile == .application {
            return try Simulation(
                seed: seed, profile: SimulationProfile(ofApplicationRun: seed, nodeCount: nodes), onLine: onLine)
        }
        if profile == .batches {
            return try Simulation(
                seed: seed, profile: SimulationProfile(ofBatchRun: seed, nodeCount: nodes), onLine: onLine)
        }
        if profile.name == .keyvalue {
            return try KeyValueSimulation.make(seed: seed, nodeCount: nodes, onLine: onLine)
        }
        return try Simulation(seed: seed, nodeCount: nodes, name: profile.name, onLine: onLine)
    }

    /// Creates a simulation with the given settings and faults, for any profile.
    static func again(
        seed: UInt64, profile: SimulationProfile, faults: [TimedFault], onLine: (@Sendable (String) -> Void)?
    ) throws -> Simulation {
        guard profile.name == .keyvalue, !profile.runsApplication else {
            return try Simulation.again(seed: seed, profile: profile, faults: faults, onLine: onLine)
        }
        return try KeyValueSimulation.make(seed: seed, profile: profile, faults: faults, onLine: onLine)
    }

    /// The profiles `long` and `idle` run for half an hour of virtual time, regardless of the number of events.
    var virtualTime: Duration? { profile.name == .long || profile.name == .idle ? .seconds(1800) : nil }

    var features: Set<SimulationProfile.Feature> {
        guard !profile.isCampaign else { return [] }
        let drawn = SimulationProfile(ofRun: seed, nodeCount: nodes, name: profile.name)
        return Set(SimulationProfile.Feature.allCases.filter(drawn.has))
    }

    func run() throws -> SimulationReport {
        try profile.isCampaign ? runCampaign() : simulation().run(events: events, virtualTime: virtualTime)
    }

    func runCampaign(onLine: (@Sendable (String) -> Void)? = nil) throws -> SimulationReport {
        switch profile {
        case .hosts: try HostSimulation(seed: seed, onLine: onLine).run()
        case .repairs: try RepairSimulation(seed: seed, onLine: onLine).run()
        case .slips: try SlipSimulation(seed: seed, onLine: onLine).run()
        case .seals: try SealSimulation(seed: seed, onLine: onLine).run()
        case .overload: try OverloadSimulation(seed: seed, onLine: onLine).run()
        case .lasting: try LastingSimulation(seed: seed, onLine: onLine).run()
        case .maintenance: try MaintenanceSimulation(seed: seed, onLine: onLine).run()
        case .routine, .routineCrashes:
            try RoutineSimulation.run(seed: seed, hasCrashes: profile == .routineCrashes, onLine: onLine)
        default: try ServiceSimulation(seed: seed, focus: profile, onLine: onLine).run()
        }
    }

    /// The command line options for this run.
    var options: String {
        var text = "--seed \(seed)"
        if let nodes { text += " --nodes \(nodes)" }
        if events != 10_000 { text += " --events \(events)" }
        if profile != .swarm { text += " --profile \(profile.rawValue)" }
        return text
    }

    /// The run as a line of a seed file.
    var line: String {
        var text = "\(seed)"
        if let nodes { text += " nodes=\(nodes)" }
        if events != 10_000 { text += " events=\(events)" }
        if profile != .swarm { text += " profile=\(profile.rawValue)" }
        return text
    }

    init(parsing line: Substring, _ place: String) throws {
        let words = line.split(separator: " ")
        guard let first = words.first, let seed = UInt64(first) else {
            throw ValidationError("\(place): \(line) does not start with a seed")
        }
        self.init(seed)
        for word in words.dropFirst() {
            let parts = word.split(separator: "=", omittingEmptySubsequences: false)
            switch parts.first {
            case "nodes" where parts.count == 2:
                guard let count = Int(parts[1]), (1...7).contains(count) else {
                    throw ValidationError("\(place): \(word) is not within 1 to 7")
                }
                nodes = count
            case "events" where parts.count == 2:
                guard let count = Int(parts[1]), count > 0 else {
                    throw ValidationError("\(place): \(word) is not a number above zero")
                }
                events = count
            case "profile" where parts.count == 2:
                guard let name = RunKind(rawValue: String(parts[1])) else {
                    throw ValidationError("\(place): \(word) does not exist")
                }
                profile = name
            default: throw ValidationError("\(place): \(word) is unknown; use nodes=, events= or profile=")
            }
        }
    }

    static func list(in path: String) throws -> [SeedRun] {
        let text: String
        do { text = try String(contentsOfFile: path, encoding: .utf8) } catch {
            throw ValidationError("\(path) cannot be read: \(error.localizedDescription)")
        }
        return try text.split(separator: "\n", omittingEmptySubsequences: false).enumerated().compactMap {
            number, line in
            let content = line.prefix { $0 != "#" }
            guard content.contains(where: { $0 != " " }) else { return nil }
            return try SeedRun(parsing: content, "\(path), line \(number + 1)")
        }
    }
}
