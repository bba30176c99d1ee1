/// Finds the properties that could be coded but are not, in a type and in all types that it stores.
///
/// Only the types of the program's modules are judged, because nobody can mark a property of another package. Nothing at run
/// time says to which package a module belongs, so those are the modules that declare a state, a command or a message.
struct LostProperties {
    /// A generic type can contain ever new ones.
    private static let maximumTypeCount = 2000

    private let probe: DecoderProbe
    private let modules: Set<Substring>

    /// - Parameter programTypes: types that are certainly the program's own.
    init(programTypes: [Any.Type], _ probe: DecoderProbe) {
        self.probe = probe
        modules = Set(programTypes.filter { !ShapeBuilder.isOfLibrary($0) }.map(Self.module))
    }

    /// Returns a sentence for each lost property, by its name with that of its type.
    func flaws(of root: Any.Type) -> [String: String] {
        var flaws: [String: String] = [:]
        var waiting = [root]
        var seen = Set<ObjectIdentifier>()
        while seen.count < Self.maximumTypeCount, let type = waiting.popLast() {
            guard seen.insert(ObjectIdentifier(type)).inserted else { continue }
            let (unchanged, lost) = trial(of: type)
            waiting += Self.parts(of: type).filter { !unchanged.contains($0.name) }.map(\.type)
            for property in lost.filter(ownProperties(of: type).contains) {
                let name = "\(type).\(property.drop { $0 == "_" })"
                flaws[name] =
                    "\(name) is not coded, so its value would be lost; add it to CodingKeys and to your own init(from:) and encode(to:), or mark it @Local and leave it out of CodingKeys"
            }
        }
        return flaws.isEmpty || isStoredAsCoded(root) ? flaws : [:]
    }

    private static func module(of type: Any.Type) -> Substring {
        let name = String(reflecting: type)
        return name.trimmingPrefix("(extension in ").prefix { $0 != "." && $0 != ")" }
    }

    private static func parts(of type: Any.Type) -> [TypeField] {
        guard type is any Decodable.Type || TypeField.Kind(of: type) == .tuple else { return [] }
        return TypeShape.contents(of: type)
    }

    /// Leaves out the properties of a superclass from another module.
    private func ownProperties(of type: Any.Type) -> [String] {
        let classes: [AnyClass] = (type as? AnyClass).map { Array(sequence(first: $0) { _getSuperclass($0) }) } ?? []
        let foreign: AnyClass? = classes.first { !modules.contains(Self.module(of: $0)) }
        return TypeField.all(of: type).dropFirst(foreign.map { TypeField.all(of: $0).count } ?? 0).map(\.name)
    }

    private func trial(of type: Any.Type) -> (unchanged: [String], lost: [String]) {
        func run<Root: Codable>(_: Root.Type) -> [String] {
            let (unchanged, lost) = PropertyTrial<Root>.run()
            return unchanged + [""] + lost
        }
        guard [.structure, .object].contains(TypeField.Kind(of: type)), modules.contains(Self.module(of: type)),
            let coded = type as? any Codable.Type, let words = probe.answer("properties", of: type, { run(coded) })
        else { return ([], []) }
        return (Array(words.prefix { !$0.isEmpty }), Array(words.drop { !$0.isEmpty }.dropFirst()))
    }

    /// False for a type that is `Codable` for another purpose, and writes its own bytes or snapshots.
    private func isStoredAsCoded(_ root: Any.Type) -> Bool {
        func compare<Root: Codable>(_: Root.Type) -> [String] {
            guard let value = try? SampleDecoder.Sample(1).make(Root.self) else { return [] }
            var bytes: [UInt8] = []
            if var machine = value as? any StateMachine {
                try? machine.snapshot().write { bytes += $0 }
            } else if let command = value as? any ReplicatedCommand {
                command.encode(into: &bytes)
            } else if let output = value as? any ReplicatedOutput, TypeField.Kind(of: root) != .optional {
                output.encode(into: &bytes)
            }
            return bytes.isEmpty || bytes == (try? CodedValue.message(value)) ? [] : ["own"]
        }
        guard let coded = root as? any Codable.Type else { return true }
        return probe.answer("bytes", of: root, { compare(coded) }) != ["own"]
    }
}
