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
                    "\(name) is not coded, so its value would be lost. Make it a `var` in CodingKeys, optional if the program has data, which your own init(from:) and encode(to:) code for every value. If it is rebuilt or need not be kept, mark it @Local and leave it out of CodingKeys"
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
        let classes: [AnyClass] =
            (type as? AnyClass).map { Array(sequence(first: $0, next: ShapeBuilder.superclass)) } ?? []
        let foreign: AnyClass? = classes.first { !modules.contains(Self.module(of: $0)) }
        return TypeField.all(of: type).dropFirst(foreign.map { TypeField.all(of: $0).count } ?? 0).map(\.name)
    }

    private func trial(of type: Any.Type) -> (unchanged: [String], lost: [String]) {
        func run<Root: Codable>(_: Root.Type) -> [String] {
            let (unchanged, lost) = PropertyTrial<Root>.run()
            return unchanged + (lost.map { [""] + $0 } ?? [])
        }
        guard [.structure, .object].contains(TypeField.Kind(of: type)), modules.contains(Self.module(of: type)),
            let coded = type as? any Codable.Type
        else { return ([], []) }
        guard let words = probe.answer("properties", of: type, { run(coded) }) else {
            return ([], propertiesWithoutKeys(in: coded))
        }
        guard let separator = words.firstIndex(of: "") else {
            let lost = propertiesWithoutKeys(in: coded).filter(words.contains)
            return (lost, lost)
        }
        return (Array(words[..<separator]), Array(words[separator...].dropFirst()))
    }

    /// For a struct that refuses the samples, or holds a type that does, only its keys can tell.
    private func propertiesWithoutKeys<Root: Codable>(in _: Root.Type) -> [String] {
        guard TypeField.Kind(of: Root.self) == .structure, case .keys(let keys) = probe.firstRequest(of: Root.self),
            let names = keys.cases?.map(\.name)
        else { return [] }
        let properties = StoredProperty<Root>.withConstants
        // A key without a property may stand for any of them.
        guard names.allSatisfy(properties.map(\.declaredName).contains) else { return [] }
        let coded = properties.filter { $0.isVariable && $0.couldBeCoded && $0.type is any Codable.Type }
        return coded.filter { !names.contains($0.declaredName) }.map(\.name)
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
