internal import Foundation

/// Measures this build, a baseline and NATS in turns, and prints the medians of three rounds.
struct Table {
    private struct Build {
        let name: String
        let path: String
        let site: Site
    }

    private static let roundCount = 3
    private let builds: [Build]
    private let nats: String?
    private let actorCount: Int
    private let budget: Double
    private var site: Site { builds[0].site }

    init(site: Site, arguments: ArraySlice<String>) throws {
        var rest = arguments
        var options = ["": rest.first?.hasPrefix("-") == false ? rest.removeFirst() : "300"]
        while let name = rest.popFirst() {
            guard ["--baseline", "--nats", "--actors", "--port"].contains(name), let value = rest.popFirst() else {
                throw Failure(ActorBenchmark.usage)
            }
            options[name] = value
        }
        guard let seconds = Int(options["", default: ""]), seconds > 0,
            let port = Int(options["--port"] ?? "\(site.port)"), (1...65_500).contains(port)
        else { throw Failure(ActorBenchmark.usage) }
        guard let actorCount = Int(options["--actors"] ?? "1000000"), actorCount == 0 || actorCount >= 10_000 else {
            throw Failure("--actors must be 0, or at least 10000")
        }
        for case let path? in [options["--baseline"], options["--nats"]]
        where !FileManager.default.isExecutableFile(atPath: path) {
            throw Failure("there is no program at \(path)")
        }
        let own = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        var builds = [Build(name: "this build", path: own, site: Site(path: site.path, port: port))]
        if let path = options["--baseline"] {
            builds.append(Build(name: "baseline", path: path, site: Site(path: site.path, port: port + 10)))
        }
        (self.builds, nats, self.actorCount, budget) = (builds, options["--nats"], actorCount, Double(seconds))
    }

    func measure() throws {
        let start = ContinuousClock.now
        var results = Results()
        let crowds = try actorCount == 0 ? [] : builds.map { try fill($0, &results) }
        // Starts, warm-ups and snapshots take about as long as the loads.
        let loadCount = Self.roundCount * (4 * builds.count + 2 * crowds.count + (nats == nil ? 0 : 2))
        let seconds = max((budget - (.now - start) / .seconds(1)) / 2 / Double(loadCount), 1)
        note("each load takes \(String(format: "%.1f", seconds)) s")
        try measureCalls(for: seconds, &results)
        for round in 1...Self.roundCount {
            for (build, crowd) in zip(builds, crowds) {
                note("round \(round): single hosts of \(build.name)")
                var figures = try resume(crowd.many, build, seconds, makesSnapshots: round == Self.roundCount)
                figures[.fewTime] = try resume(crowd.few, build, seconds, makesSnapshots: false)[.crowdTime]
                if let many = figures[.crowdTime], let few = figures[.fewTime] { figures[.crowdRatio] = many / few }
                results.add(figures, of: build.name)
            }
        }
        print(results.table(actorCount: actorCount))
    }

    // MARK: Three hosts

    /// The hosts of one build rest while the other is measured.
    private func measureCalls(for seconds: Double, _ results: inout Results) throws {
        var running: [(process: Process, input: Pipe)] = []
        defer {
            for host in running { try? host.input.fileHandleForWriting.close() }
            for host in running { host.process.waitUntilExit() }
        }
        let hosts = try builds.map { build in
            let outputs = try (1...3).map { (id: UInt64) in
                let (input, output) = (Pipe(), Pipe())
                let arguments = try Step(site: build.site, work: .host(id: id)).arguments
                running.append((try launch(build.path, arguments, input: input, output: output), input))
                return output
            }
            guard outputs.allSatisfy({ !$0.fileHandleForReading.availableData.isEmpty }) else {
                throw Failure("a host of \(build.path) did not start")
            }
            let hosts = running.suffix(3).map(\.process.processIdentifier)
            // In their first seconds, hosts spread their leaders and write the reserve of their log.
            _ = try run(.call(hosts: hosts, seconds: 1), build)
            return hosts
        }
        for round in 1...Self.roundCount {
            note("round \(round): three hosts")
            for (build, hosts) in zip(builds, hosts) {
                results.add(try run(.call(hosts: hosts, seconds: seconds), build), of: build.name)
            }
            guard let nats else { continue }
            let options = ["--clients", "1024", "--seconds", "\(seconds)", "--port", "\(site.port + 20)"]
            results.add(try figures(of: nats, options + ["--data", site.newDirectory()]), of: "NATS")
        }
    }

    // MARK: One host

    /// Keeps a copy of each directory, so that every round starts from the same files.
    private func fill(_ build: Build, _ results: inout Results) throws -> (many: Crowd, few: Crowd) {
        note("making \(actorCount) actors with \(build.name)")
        let many = Crowd(directory: site.newDirectory(), actorCount: actorCount, spacing: 100)
        let few = Crowd(directory: site.newDirectory(), actorCount: 1000, spacing: 1)
        for crowd in [many, few] {
            results.add(try run(.fill(crowd), build), of: build.name)
            try FileManager.default.moveItem(atPath: crowd.directory, toPath: crowd.directory + "-filled")
        }
        return (many, few)
    }

    private func resume(_ crowd: Crowd, _ build: Build, _ seconds: Double, makesSnapshots: Bool) throws -> Figures {
        try FileManager.default.copyItem(atPath: crowd.directory + "-filled", toPath: crowd.directory)
        defer { try? FileManager.default.removeItem(atPath: crowd.directory) }
        // Otherwise the host would wait for the copy to reach the disk.
        _ = try output(of: "/usr/bin/env", ["sync", "--file-system", crowd.directory])
        return try run(.resume(crowd, seconds: seconds, makesSnapshots: makesSnapshots), build)
    }

    // MARK: Processes

    private func run(_ work: Step.Work, _ build: Build) throws -> Figures {
        try figures(of: build.path, Step(site: build.site, work: work).arguments)
    }

    private func figures(of path: String, _ arguments: [String]) throws -> Figures {
        let output = try output(of: path, arguments)
        guard let figures = try? JSONDecoder().decode(Figures.self, from: output) else {
            throw Failure("\(path) printed no figures, but \(String(decoding: output.suffix(300), as: UTF8.self))")
        }
        return figures
    }

    private func output(of path: String, _ arguments: [String]) throws -> Data {
        let pipe = Pipe()
        let process = try launch(path, arguments, input: Pipe(), output: pipe)
        let output = try pipe.fileHandleForReading.readToEnd() ?? Data()
        process.waitUntilExit()
        guard process.terminationStatus == 0 else { throw Failure("\(path) ended with \(process.terminationStatus)") }
        return output
    }

    private func launch(_ path: String, _ arguments: [String], input: Pipe, output: Pipe) throws -> Process {
        let process = Process()
        (process.executableURL, process.arguments) = (URL(filePath: path), arguments)
        (process.standardInput, process.standardOutput) = (input, output)
        try process.run()
        return process
    }

    private func note(_ text: String) { FileHandle.standardError.write(Data("\(text)\n".utf8)) }
}
