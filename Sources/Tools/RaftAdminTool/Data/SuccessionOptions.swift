internal import RaftKeyValueModel

/// The options that a restore and a recovery share.
struct SuccessionOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Begin above this revision, whatever the clock says. For a program's own state machine: above this log index.",
            valueName: "n"))
    var revisionFloor: UInt64 = 0

    @Option(
        help: ArgumentHelp(
            "The id of a generation that the data does not know, whose members stop when they meet the new cluster; may be given more than once.",
            valueName: "id"))
    var supersedeGeneration: [String] = []

    func validate() throws {
        guard revisionFloor < KeyValue.maximumRevision else {
            throw ValidationError(
                "--revision-floor \(revisionFloor); it must be below \(KeyValue.maximumRevision)")
        }
        for id in supersedeGeneration where UInt64(id, radix: 16) ?? 0 == 0 {
            throw ValidationError(
                "--supersede-generation \(id); give the hexadecimal id that `raft status` or `raft snapshot inspect` shows"
            )
        }
    }

    func succession(supersedesSource: Bool, isDrill: Bool, isKeyValue: Bool) -> Succession {
        var succession = Succession(supersedesSource: supersedesSource)
        succession.isDrill = isDrill
        succession.others = supersedeGeneration.compactMap { UInt64($0, radix: 16) }
        if isKeyValue { succession.revisionFloor = revisionFloor } else { succession.indexFloor = revisionFloor }
        return succession
    }
}

extension ClusterConfiguration {
    /// What happens to earlier generations, for the operator.
    var successionText: String {
        guard !ancestors.isEmpty else { return "no generation: the old cluster keeps serving if it runs" }
        let ids = ancestors.map { String($0, radix: 16) }.joined(separator: ", ")
        return
            "generation \(ids), and earlier restores and recoveries: old members stop when they meet the new cluster; fence those that cannot reach it"
    }
}
