internal import ArgumentParser

/// The option to read a past revision.
struct PastOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Read the keys as they were after this revision, as far back as the cluster keeps its history.",
            valueName: "revision"))
    var revision: UInt64?

    func validate() throws {
        if revision == 0 { throw ValidationError("--revision 0: the first revision is 1") }
    }
}
