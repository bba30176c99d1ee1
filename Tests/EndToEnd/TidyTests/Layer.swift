import TestSupport

/// The folders of `Sources`, from the lowest upwards.
enum Layer: String, CaseIterable {
    case core = "Core"
    case network = "Network"
    case models = "Models"
    case runtime = "Runtime"
    case keyValue = "KeyValue"
    case tools = "Tools"
    case simulation = "Simulation"

    func isBelow(_ other: Layer) -> Bool { Self.allCases.prefix { $0 != other }.contains(self) }

    /// The layer of each module, by the module's name.
    static func ofModules() throws -> [String: Layer] {
        var layers: [String: Layer] = [:]
        for path in try Repository.paths(under: "Sources", endings: [".swift", ".c", ".modulemap"]) {
            let folders = path.split(separator: "/").dropLast().map(String.init)
            guard folders.count > 2, let layer = Layer(rawValue: folders[1]) else {
                throw Unexpected("\(path) is in no layer; move it to Sources/LAYER/MODULE")
            }
            layers[folders[2]] = layer
        }
        return layers
    }
}
