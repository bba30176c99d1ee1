internal import Raft

/// A scripted test of a cluster, written as text with one statement per line. It runs the production nodes in the
/// simulation.
///
/// Tests/Data/Scenarios/README.md describes the language. All invariants are checked after every event, whatever the
/// text expects. The same text always runs the same way.
package struct Scenario: Sendable {
    /// The file name.
    package let name: String
    /// The first line, which says what the scenario shows.
    package let title: String
    /// The second line, which says where the scenario comes from.
    package let source: String
    private let settings: ScenarioSettings
    private let lines: [ScenarioLine]
    /// A saved run of the simulation, if the text is one instead of a list of statements.
    private let saved: SavedRun?

    /// - Throws: If a line cannot be read.
    package init(name: String, text: String) throws(ScenarioFailure) {
        self.name = name
        let raw = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        func comment(_ at: Int) -> String {
            guard raw.indices.contains(at), raw[at].hasPrefix("# ") else { return "" }
            return String(raw[at].dropFirst(2))
        }
        title = comment(0)
        source = comment(1)
        saved = SavedRun.isOne(raw) ? try SavedRun(name: name, lines: raw) : nil
        var settings = ScenarioSettings()
        /// The open `repeat` blocks, innermost last.
        var blocks: [(line: ScenarioLine, body: [ScenarioLine])] = []
        var body: [ScenarioLine] = []
        for (position, text) in raw.enumerated() where saved == nil {
            func refuse(_ reason: String) -> ScenarioFailure {
                ScenarioFailure(name: name, line: position + 1, text: text, reason: reason, nodes: [])
            }
            var parser = StatementParser(text)
            if parser.isEmpty { continue }
            let statement: Statement
            do { statement = try parser.parse() } catch { throw refuse(error.reason) }
            let line = ScenarioLine(number: position + 1, text: text, statement: statement)
            switch statement {
            case .setting(let change):
                guard body.isEmpty, blocks.isEmpty else {
                    throw refuse("settings must come before the first statement")
                }
                settings.make(change)
            case .repeatBlock:
                blocks.append((line, body))
                body = []
            case .endRepeat:
                guard var (opening, outer) = blocks.popLast(), case .repeatBlock(let times, _) = opening.statement
                else {
                    throw refuse("there is no repeat block to end")
                }
                opening.statement = .repeatBlock(times, body)
                outer.append(opening)
                body = outer
            default: body.append(line)
            }
        }
        if let open = blocks.last?.line {
            throw ScenarioFailure(
                name: name, line: open.number, text: open.text, reason: "the repeat block has no end", nodes: [])
        }
        self.settings = settings
        lines = body
    }

    /// Whether the scenario ends by repairing all faults and checking that the cluster recovers.
    package var endsInLivenessCheck: Bool {
        // Every saved run does.
        if case .finally = lines.last?.statement { true } else { saved != nil }
    }

    /// Runs the scenario from the start.
    ///
    /// - Parameters:
    ///   - seed: Replaces the seed in the text. It determines timeouts, delays, and what a crash loses.
    ///   - make: Creates the simulation for a saved run. The default cannot create runs of the key-value service.
    /// - Throws: The first line that failed, or the first violated invariant with the line that was running.
    package func run(
        seed: UInt64? = nil, making make: SimulationFactory = Simulation.again
    ) throws(ScenarioFailure) -> ScenarioReport {
        if let saved { return try run(saved, seed: seed, make) }
        let run: ScenarioRun
        var settings = settings
        if let seed { settings.seed = seed }
        do { run = try ScenarioRun(name: name, settings: settings) } catch {
            throw ScenarioFailure(
                name: name, line: 1, text: title, reason: "the cluster cannot be created: \(error)", nodes: [])
        }
        try run.perform(lines)
        return ScenarioReport(events: run.world.scheduler.eventCount, virtualTime: run.world.scheduler.now)
    }

    private func run(
        _ saved: SavedRun, seed: UInt64?, _ make: SimulationFactory
    ) throws(ScenarioFailure) -> ScenarioReport {
        let seed = seed ?? saved.seed
        func failed(_ reason: String, _ nodes: [String] = []) -> ScenarioFailure {
            ScenarioFailure(
                name: name, line: 1, text: "\(SavedRun.opening)\(seed), \(saved.events) events", reason: reason,
                nodes: nodes)
        }
        let simulation: Simulation
        do { simulation = try make(seed, saved.profile, saved.faults, nil) } catch {
            throw failed("the cluster cannot be created: \(error)")
        }
        do throws(Violation) {
            let report = try simulation.run(events: saved.events)
            return ScenarioReport(events: report.events, virtualTime: report.virtualTime)
        } catch { throw failed("\(error)", simulation.nodeLines) }
    }
}

/// The size of a scenario that passed.
package struct ScenarioReport: Sendable, Hashable {
    package var events: Int
    package var virtualTime: Duration
}

/// The line at which a scenario failed.
package struct ScenarioFailure: Error, Sendable, CustomStringConvertible {
    package let name: String
    package let line: Int
    /// The text of the line.
    package let text: String
    package let reason: String
    /// One line about each node.
    package let nodes: [String]

    package var description: String {
        ["\(name):\(line): \(text)", "    \(reason)"].joined(separator: "\n")
            + nodes.map { "\n    \($0)" }.joined()
    }
}
