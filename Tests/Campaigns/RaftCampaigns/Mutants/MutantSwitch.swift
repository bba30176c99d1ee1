/// Breaks one rule of the library in this process. Only the simulator that `.ci/campaigns/mutants --build` makes can: a patch fills
/// this in.
package enum MutantSwitch {
    /// Takes a mutant's name. To be called once at most, before anything of the library runs.
    package static let activate: (@Sendable (String) -> Void)? = nil
    package static var areBuilt: Bool { activate != nil }
}
