/// A rule that is broken on purpose by a patch in `Tests/Data/Mutants`: one line of the ``MutantTable``, whose file
/// describes the columns.
package struct DeclaredMutant: Sendable, Hashable {
    package let number: String
    package let name: String
    package let profile: RunKind
    package let features: Set<SimulationProfile.Feature>
    package let scenario: String?
    package let files: [String]

    /// Whether seeds are to notice it.
    package var isSearched: Bool { scenario == nil }
}
