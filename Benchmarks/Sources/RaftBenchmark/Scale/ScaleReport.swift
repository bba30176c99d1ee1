internal import Benchmarking

/// The results of `scale`.
struct ScaleReport: Codable, Sendable {
    struct Figures: Codable, Sendable {
        var perSecond: Double
        var cpuMicrosecondsPerCall: Double
    }

    struct Step: Codable, Sendable {
        var keys: Int
        var put: Figures
        var get: Figures
        var anonymousBytes: Int
        var residentBytes: Int
    }

    var valueSize: Int
    var clients: Int
    var bytesPerConnection: Int
    var steps: [Step]

    var text: String {
        var table = TextTable([
            "KEYS", "PUTS/S", "CPU µs", "READS/S", "CPU µs", "ANONYMOUS MiB", "RESIDENT MiB", "RESIDENT BYTES/KEY",
        ])
        for step in steps {
            let calls = [step.put, step.get].flatMap { [shown($0.perSecond), shown($0.cpuMicrosecondsPerCall)] }
            let memory = [step.anonymousBytes >> 20, step.residentBytes >> 20, step.residentBytes / step.keys]
            table.add(["\(step.keys)"] + calls + memory.map { "\($0)" })
        }
        return "one member, \(clients) clients, values of \(valueSize) bytes\n" + table.text
            + "an idle connection takes \(bytesPerConnection >> 10) KiB of the node's anonymous memory\n"
    }
}
