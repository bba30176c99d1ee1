import TestSupport

/// The folders of `Sources`, from the lowest upwards, and `Tests/Campaigns` above them all.
enum Layer: String, CaseIterable {
    case core = "Core"
    case network = "Network"
    case models = "Models"
    case runtime = "Runtime"
    case keyValue = "KeyValue"
    case tools = "Tools"
    case simulation = "Simulation"
    case campaigns = "Campaigns"

    func isBelow(_ other: Layer) -> Bool { Self.allCases.prefix { $0 != other }.contains(self) }

    /// The layer of each module, by the module's name.
    static func ofModules() throws -> [String: Layer] {
        var layers: [String: Layer] = [:]
        let sources = try Repository.paths(under: "Sources", endings: [".swift", ".c", ".modulemap"])
        for path in try sources + Repository.paths(under: "Tests/Campaigns", endings: [".swift"]) {
            let folders = path.split(separator: "/").dropLast().map(String.init)
            guard folders.count > 2, let layer = Layer(rawValue: folders[1]) else {
                throw Unexpected("\(path) is in no layer; move it to Sources/LAYER/MODULE")
            }
            layers[folders[2]] = layer
        }
        return layers
    }
}
