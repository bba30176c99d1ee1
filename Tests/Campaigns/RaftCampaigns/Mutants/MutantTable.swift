/// The list of all mutants, as it stands in a text file beside their patches.
package struct MutantTable: Sendable {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    /// The place of the file in the repository.
    package static let path = "Tests/Data/Mutants/mutants.tsv"
    private static let columnCount = 8

    package private(set) var all: [DeclaredMutant] = []

    package init(text: String) throws(Failure) {
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (number, line) in zip(1..., lines) where !line.allSatisfy(\.isWhitespace) && !line.hasPrefix("#") {
            do { all.append(try Self.mutant(in: line)) } catch {
                throw Failure(description: "\(Self.path):\(number): \(error)")
            }
        }
    }

    /// The mutant with this number or name.
    package func find(_ wanted: String) -> DeclaredMutant? { all.first { $0.number == wanted || $0.name == wanted } }

    private static func mutant(in line: Substring) throws(Failure) -> DeclaredMutant {
        let columns = line.split(separator: "\t").map(String.init)
        guard columns.count == columnCount else {
            throw Failure(description: "there are \(columns.count) columns; write \(columnCount), with tabs between")
        }
        var features: Set<SimulationProfile.Feature> = []
        for name in list(in: columns[3]) { features.insert(try value(named: name, "feature")) }
        return DeclaredMutant(
            number: columns[0], name: columns[1], profile: try value(named: columns[2], "profile"), features: features,
            scenario: columns[4] == "-" ? nil : columns[4], files: list(in: columns[5]))
    }

    private static func list(in column: String) -> [String] {
        column == "-" ? [] : column.split(separator: ",").map(String.init)
    }

    private static func value<Value: CaseIterable & RawRepresentable<String>>(
        named name: String, _ kind: String
    ) throws(Failure) -> Value {
        if let value = Value(rawValue: name) { return value }
        let known = Value.allCases.map(\.rawValue).joined(separator: ", ")
        throw Failure(description: "there is no \(kind) \"\(name)\"; choose one of: \(known)")
    }
}
