/// The numbers that need a scenario, and the tests that cover some of them instead.
enum ScenarioList {
    /// How a number is covered if it has no scenario.
    enum Cover {
        /// By a test with this title.
        case test(String)
    }

    /// The numbers on the list in groups: elections, replication, snapshots, members, leadership, reads, storage.
    /// From 75 on: witnesses, copies in zones, timers, versions, relays.
    static let places = (Array(1...64) + Array(73...79)).map(twoDigits) + ["C1"]

    /// The lines of docs/internals/known-bugs.md.
    static let bugs = (1...64).map { "R" + twoDigits($0) } + (1...16).map { "D\($0)" }

    private static func twoDigits(_ number: Int) -> String { (number < 10 ? "0" : "") + "\(number)" }

    static let covers: [String: Cover] = [
        "18": .test(
            "A learner votes, because its configuration may be outdated and the candidate may know that it has a vote"),
        "R11": .test("A quorum is a majority of each voter set, checked for every set and every combination of votes"),
        "R12": .test(
            "A sole voter campaigns at once and leads in a new term; in a joint configuration it must be alone in both sets"
        ),
        "R19": .test("R19: a member that is removed and added again counts as a new incarnation with a new stream"),
        "R20": .test(
            "Installing a snapshot discards uncommitted members, even for an older configuration (openraft #1808)"),
        "R21": .test(
            "Binding members to their incarnations does not change the membership, also after a truncation (R21)"),
        "R23": .test(
            "A snapshot that contradicts a committed entry or has a term above its sender's is refused with an error"
        ),
        "R59": .test(
            "The stream to a removed member ends once it knows that its removal is final; other streams stay (R59)"),
        "R62": .test("The newest configuration is in force, committed or not; a truncation restores the previous one"),
        "R64": .test(
            "R64: a blocking add ends with the learner's removal, at its deadline or when the leader steps down"),
        "R28": .test("No link opens to a node whose certificate names another node"),
        "R51": .test(
            "Entries that cannot be read end the stream, because an append without them would be wrong (R51)"),
        "R52": .test("A read returns what fits but at least one entry, and fails for missing entries"),
        "R54": .test("A new node is a learner that refuses to lead until it is initialised, which works only once"),
        "R57": .test(
            "After the state machine throws it gets no more commands, and all waiting callers are answered (R57)"),
        "R60": .test("R60: ids are ordered by term, then by index, and only equal ids compare as equal"),
        "R63": .test("Dropping a node closes all its resources, also at a leader (D12)"),
        "D8": .test("D8: learners are part of the configuration in the log, so a new leader knows them"),
        "D12": .test("D12: a leader without a remaining reference stops and sends nothing more"),
    ]
}
