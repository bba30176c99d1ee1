/// A rule that is broken on purpose by a patch in `Tests/Data/Mutants`.
package struct DeclaredMutant: Sendable, Hashable {
    /// Its row, and the variant in it: `4.1`.
    package let number: String
    /// What its patches ask for, as in `Mutant.isOn("old-term-commit")`.
    package let name: String
    /// What goes wrong.
    package let fault: String
    /// Where this has happened, or what warns of it.
    package let source: String
    /// The files that its patches change, beginning with their module.
    package let files: [String]
    /// What the code does not have yet, so that there is nothing to break; nil when there is.
    package let needs: String?
    /// What the runs that are to notice it are drawn from.
    package let profile: RunKind
    /// What a run must have to notice it. The search skips other seeds.
    package let features: Set<SimulationProfile.Feature>
    /// Which text under `Tests/Data/Scenarios` notices it, where no seed does: it breaks no promise, or needs what no run draws.
    package let scenario: String?

    init(
        _ number: String, _ name: String, _ fault: String, from source: String, in files: String...,
        needs: String? = nil, profile: RunKind = .swarm,
        with features: Set<SimulationProfile.Feature> = [], scenario: String? = nil
    ) {
        self.number = number
        self.name = name
        self.fault = fault
        self.source = source
        self.files = files.map { "\($0).swift" }
        self.needs = needs
        self.profile = profile
        self.features = features
        self.scenario = scenario
    }

    /// Whether seeds are to notice it.
    package var isSearched: Bool { needs == nil && scenario == nil }

    /// The one of this number or name.
    package static func find(_ wanted: String) -> DeclaredMutant? {
        all.first { $0.number == wanted || $0.name == wanted }
    }

    package static let all =
        ofRaft + ofAddedRules + ofApplications + ofHosts + ofRepairs + ofTraps + ofMessages + ofMistakes + ofAssembly

    private static let ofAssembly: [DeclaredMutant] = [
        .init(
            "85.1", "lost-batch-sent-anew", "The calls of a batch whose answer is lost get new numbers",
            from: "the rule for batches", in: "RaftRouting/Batches/BatchAttempt", profile: .service),
        .init(
            "85.2", "batch-results-reversed", "The callers of a batch get each other's results",
            from: "the rule for batches", in: "RaftRouting/Batches/BatchAttempt", profile: .keyvalue),
        .init(
            "86.1", "memory-level-unpublished", "Hosts that lack memory accept everything",
            from: "the rule for memory", in: "RaftEmbedding/Groups/MemoryMonitor", profile: .operations),
        .init(
            "86.2", "memory-stays-short", "A lack of memory never ends",
            from: "the rule for memory", in: "RaftEmbedding/Groups/MemoryMonitor", profile: .operations),
        .init(
            "86.3", "status-hides-memory", "A group that refuses messages for lack of memory looks sound",
            from: "release 0.6.0", in: "RaftEmbedding/Groups/GroupList+Hosts", profile: .operations),
        .init(
            "87.1", "damaged-host-needs-no-leader", "A damaged host sets aside data that a group still needs",
            from: "the rule for rejoining", in: "RaftGroups/Host/DamagedHost", profile: .operations),
        .init(
            "88.1", "relay-ignores-generation", "A restored service applies calls from a host of the old one",
            from: "the rule for generations", in: "RaftEmbedding/Groups/GroupClientService", profile: .operations),
        .init(
            "89.1", "record-ends-within-entry", "The messages of one call come from two replicas",
            from: "the rule for messages", in: "RaftApplication/Delivery/UnloggedMessages", profile: .mistakes),
    ]

    private static let ofMistakes: [DeclaredMutant] = [
        .init(
            "79.1", "name-never-held", "Each actor that meets a bug costs a restart",
            from: "the rule for holds", in: "Raft/Safeguards/Traps/HoldRules", profile: .mistakes),
        .init(
            "79.2", "hold-ends-before-version", "A hold ends while the correction is still switched off",
            from: "the rule for holds", in: "Raft/Safeguards/Traps/HoldRules", profile: .mistakes),
        .init(
            "80.1", "parked-messages-stay", "A leader does not notice that a hold has ended",
            from: "the rule that work waits", in: "RaftApplication/Delivery/Parking/RedeliveryRules", profile: .mistakes
        ),
        .init(
            "80.2", "unhandled-message-discarded", "An undelivered message that no actor handles is lost",
            from: "the rule that work waits", in: "RaftApplication/Actors/ActorGroup+Delivery", profile: .mistakes),
        .init(
            "81.1", "start-ignores-trap-mark", "Only the dying process can name what has trapped",
            from: "the rule for traps", in: "Raft/Safeguards/Traps/ProcessMarks", profile: .traps),
        .init(
            "82.1", "messages-not-logged", "Each replica numbers and sends its own messages",
            from: "the rule that a split does not travel", in: "RaftApplication/Delivery/MessageStore",
            profile: .mistakes),
        .init(
            "83.1", "tie-never-broken", "A split without a majority stays",
            from: "the rule that a split ends", in: "Raft/Safeguards/Digests/TieBreak", profile: .mistakes),
        .init(
            "84.1", "migration-not-rehearsed", "A migration first meets the data when there is no way back",
            from: "the rules for releases", in: "Raft/Safeguards/Replay/Rehearsal", profile: .mistakes),
        .init(
            "84.2", "version-ignores-other-hosts", "A group rises while a host outside it runs the earlier release",
            from: "the rules for releases", in: "RaftGroups/Directory/HostDirectory", profile: .links),
    ]

    private static let ofMessages: [DeclaredMutant] = [
        .init(
            "76.1", "repeated-letter-applied", "A message between actors is applied each time that it arrives",
            from: "the rule for messages", in: "RaftApplication/Delivery/Inbox", profile: .messages),
        .init(
            "76.2", "early-letter-applied", "A message is applied although the one before it is missing",
            from: "the rule for messages", in: "RaftApplication/Delivery/Inbox", profile: .messages),
        .init(
            "76.3", "letters-ordered-by-number", "Messages after a recovery are mistaken for repetitions",
            from: "the rule for messages", in: "RaftApplication/Delivery/MessageRoute", profile: .messages),
        .init(
            "76.4", "lower-generation-repeats", "Messages after a second recovery are mistaken for repetitions",
            from: "the rule for messages", in: "RaftApplication/Delivery/Acknowledgement", profile: .messages),
        .init(
            "76.5", "any-cut-is-a-backup", "A backup takes snapshots that are not one moment",
            from: "the rule for backups of actors", in: "RaftApplication/Delivery/DeliveryProgress", profile: .messages),
        .init(
            "76.6", "forgets-during-backup", "A paused group forgets messages, and the backup does not look for that",
            from: "the rule for backups of actors", in: "RaftApplication/Delivery/MessageSender",
            "RaftApplication/Delivery/DeliveryProgress", profile: .messages),
        .init(
            "76.7", "reply-ignores-version", "A reply is applied before its group has the version that it needs",
            from: "the rule for messages", in: "RaftApplication/Delivery/BatchAdmission", profile: .messages),
        .init(
            "77.1", "no-detour", "Messages wait behind a broken link", from: "the detour",
            in: "RaftApplication/Delivery/BatchRouter", profile: .links),
        .init(
            "77.2", "detour-not-passed-on", "The third host of a detour only names the leader", from: "the detour",
            in: "RaftApplication/Delivery/BatchReceiver", profile: .links),
        .init(
            "77.3", "failed-call-blocks-queue", "A call that has failed keeps its place in the queue",
            from: "the detour", in: "RaftApplication/Delivery/BatchRouter", profile: .links),
        .init(
            "78.1", "backup-lacks-a-group", "A backup ends before its last group", from: "the collection of backups",
            in: "RaftEmbedding/Groups/GroupCollector", profile: .messages),
        .init(
            "78.2", "backup-excuses-its-own-gaps", "A backup blames a recovery for snapshots that do not fit together",
            from: "the collection of backups", in: "RaftEmbedding/Groups/GroupCollector", profile: .messages),
    ]

    private static let ofTraps: [DeclaredMutant] = [
        .init(
            "75.1", "majority-passes-over", "An entry is passed over once a majority has trapped at it",
            from: "the rule for traps", in: "Raft/Safeguards/Traps/PassOverRules", profile: .traps),
        .init(
            "75.2", "withdrawn-testimony-counts", "The word of a member that has tried the entry again still counts",
            from: "the rule for traps", in: "Raft/Safeguards/Traps/PassOverRules", profile: .traps),
        .init(
            "75.3", "replay-testifies", "A member that traps in a replay says that it has never applied the entry",
            from: "the rule for traps", in: "Raft/Safeguards/Traps/ReplicaTraps", profile: .traps),
    ]

    private static let ofRaft: [DeclaredMutant] = [
        .init(
            "1", "old-term-commit", "A leader commits an entry of an older term by counting copies",
            from: "Raft, Figure 8; CCF", in: "Raft/Roles/Leader/Replication/Commitment"),
        .init(
            "2.1", "vote-before-disk", "A vote is told before it is durable",
            from: "eliben/raft, missing-persist tests",
            in: "Raft/Rules/Voting"),
        .init(
            "2.2", "questions-before-own-vote", "A candidate asks for votes before its own is durable",
            from: "eliben/raft, missing-persist tests", in: "Raft/Roles/Candidate/CandidateRules"),
        .init(
            "2.3", "term-before-disk", "A reply names a term that is not durable yet",
            from: "eliben/raft, missing-persist tests", in: "Raft/Roles/State/NodeState"),
        .init(
            "3.1", "vote-forgotten-at-start", "A start keeps the term and forgets the vote", from: "canonical/raft 386",
            in: "Raft/Roles/State/NodeState"),
        .init(
            "3.2", "vote-kept-in-next-term", "A new term begins with the vote of the last one",
            from: "canonical/raft 386", in: "Raft/Roles/State/NodeState"),
        .init(
            "4.1", "vote-for-any-log", "A vote goes to a candidate whose log is behind", from: "Raft §5.4.1",
            in: "Raft/Rules/Voting"),
        .init(
            "4.2", "index-before-term", "Logs are compared by index before term", from: "openraft a48a3282",
            in: "Raft/Rules/Voting"),
        .init(
            "5.1", "ack-before-disk", "An append is acknowledged before it is durable",
            from: "NATS JetStream; RaftFsync.tla",
            in: "Raft/Rules/Following"),
        .init(
            "5.2", "own-copy-before-disk", "A leader counts its own copy before its disk has answered",
            from: "etcd 14370", in: "Raft/Roles/Leader/Replication/Commitment"),
        .init(
            "5.3", "repeat-acked-before-disk",
            "An append that comes twice is acknowledged while the first is being written",
            from: "NATS JetStream; RaftFsync.tla", in: "Raft/Rules/Following"),
        .init(
            "6", "ack-own-end", "An ack names the end of the own log, not of what was compared",
            from: "CCF, inaccurate AE-ACK", in: "Raft/Rules/Following"),
        .init(
            "7.1", "commit-beyond-append", "A follower commits beyond what the append has compared",
            from: "Raft, Figure 2", in: "Raft/Rules/Following"),
        .init(
            "7.2", "heartbeat-commit-uncapped", "A heartbeat commits beyond what the follower has acknowledged",
            from: "Raft, Figure 2", in: "Raft/Rules/Following"),
        .init(
            "8", "stale-append-cuts", "An append that ends early cuts what is behind it",
            from: "CCF, early AE; async-raft 9540c904", in: "Raft/Rules/LogMatching"),
        .init(
            "9.1", "conflict-kept", "Entries that conflict are kept, and acknowledged", from: "Log Matching, Raft §5.3",
            in: "Raft/Rules/LogMatching"),
        .init(
            "9.2", "first-conflict-kept", "The first entry that conflicts is kept, and the rest replaced",
            from: "Log Matching, Raft §5.3", in: "Raft/Rules/LogMatching"),
        .init(
            "10", "cut-keeps-configuration", "A truncation keeps the configuration of the entry that it cuts",
            from: "canonical/raft, rollback tests", in: "Raft/Membership/MembershipHistory", profile: .churn),
        .init(
            "11", "refusal-counts", "A refused append counts as an ack of the entry before it",
            from: "CCF, commit on NACK",
            in: "Raft/Roles/Leader/Replication/LeaderRules+Peers"),
        .init(
            "12.1", "ack-of-other-term", "An ack of an earlier term and stream counts", from: "openraft cecb5de8",
            in: "Raft/Rules/TermGate", "Raft/Roles/Leader/Replication/LeaderRules+Peers"),
        .init(
            "12.2", "round-of-other-term", "A heartbeat's answer of an earlier term and stream counts",
            from: "openraft cecb5de8", in: "Raft/Rules/TermGate", "Raft/Roles/Leader/Replication/LeaderRules+Peers"),
        .init(
            "12.3", "ack-of-all-sent", "An ack of one append is taken for an ack of all that are under way",
            from: "openraft cecb5de8", in: "Raft/Roles/Leader/Replication/Progress"),
        .init(
            "12.4", "answer-to-no-question", "An answer to an append that is no longer under way is taken for one",
            from: "etcd's progress states", in: "Raft/Roles/Leader/Replication/Progress",
            scenario: "R46-conflicts-and-heartbeats"),
        .init(
            "13", "cut-voids-no-write", "The completion of an older write at an index marks a newer one durable",
            from: "etcd, asynchronous writes", in: "Raft/Log/OutstandingWrites"),
        .init(
            "14", "later-writes-durable-too", "The completion of one write is taken for that of all",
            from: "openraft 2af491fb",
            in: "Raft/Log/OutstandingWrites"),
        .init(
            "15", "joint-quorum-of-union", "A joint configuration decides by a majority of the union", from: "CCF",
            in: "Raft/Membership/VoterQuorum", profile: .churn),
        .init(
            "16", "quorum-unsorted", "The quorum's index is taken from an unsorted list", from: "openraft 1802",
            in: "Raft/Membership/VoterQuorum"),
        .init(
            "17.1", "learner-counts", "A learner counts as a voter does", from: "etcd, remove_leader",
            in: "Raft/Membership/VoterQuorum", profile: .churn),
        .init(
            "17.2", "removed-leader-counts", "A leader that lost its vote counts its own copy",
            from: "etcd, remove_leader", in: "Raft/Roles/Leader/Replication/Commitment", profile: .churn),
        .init(
            "18", "configuration-at-commit",
            "A configuration takes effect when it is committed, not when it is appended",
            from: "dissertation, chapter 4", in: "Raft/Membership/MembershipHistory", profile: .churn),
        .init(
            "19.1", "two-changes", "A second change is accepted while one is not committed", from: "raft-dev, 2015",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Membership", profile: .churn),
        .init(
            "19.2", "change-before-own-commit", "A leader changes the members before it has committed in its term",
            from: "raft-dev, 2015", in: "Raft/Roles/Leader/Membership/LeaderRules+Membership", profile: .churn),
        .init(
            "20.1", "joint-left-early", "The joint configuration is left before it is committed", from: "Raft §6",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Membership", profile: .churn),
        .init(
            "20.2", "voters-in-one-step", "Any number of voters change in one step", from: "Raft §6, Figure 10",
            in: "Raft/Membership/MembershipChange", profile: .churn),
        .init(
            "20.3", "redirect-in-one-step", "A joint configuration is redirected without a joint one of its own",
            from: "Raft §6, Figure 10", in: "Raft/Membership/MembershipChange", profile: .churn),
        .init(
            "20.4", "loss-of-vote-at-append", "A voter whose log ends its vote, uncommitted, does not campaign",
            from: "Raft §6", in: "Raft/Roles/State/NodeState", profile: .churn),
        .init(
            "20.5", "inherited-change-taken-back",
            "A change that an earlier leader began is taken back before this one has committed anything",
            from: "Raft §6", in: "Raft/Roles/Leader/LeaderRules+Quorum", scenario: "53-change-of-an-earlier-leader"),
        .init(
            "21.1", "votes-of-other-rounds", "Votes of an earlier round and term count",
            from: "canonical/raft, stale pre-votes", in: "Raft/Rules/TermGate", "Raft/Roles/Candidate/CandidateRules"),
        .init(
            "21.2", "pre-votes-are-votes", "A granted pre-vote counts as a vote", from: "openraft 511f33c7",
            in: "Raft/Roles/Candidate/CandidateRules"),
        .init(
            "22.1", "pre-vote-raises-term", "The prospective term of a pre-vote is adopted", from: "openraft 1796",
            in: "Raft/Rules/TermGate"),
        .init(
            "22.2", "pre-vote-refusal-ignored", "A higher term in the refusal of a pre-vote is ignored",
            from: "openraft 1796", in: "Raft/Rules/TermGate"),
        .init(
            "23", "no-check-quorum", "A leader that reaches no quorum leads on", from: "Cloudflare, November 2020",
            in: "Raft/Roles/Leader/LeaderRules"),
        .init(
            "24.1", "read-without-round", "A linearizable read asks no quorum", from: "etcd 7331; redisraft 19",
            in: "Raft/Roles/Leader/Reads/LeaderRules+Reads"),
        .init(
            "24.2", "read-before-own-commit", "A leader serves reads before an entry of its term is committed",
            from: "dissertation §6.4", in: "Raft/Roles/Leader/Reads/LeaderRules+Reads"),
        .init(
            "24.3", "read-on-earlier-round", "Answers to heartbeats from before the read count for it",
            from: "etcd 7331; redisraft 19", in: "Raft/Roles/Leader/Reads/PendingReads"),
        .init(
            "25.1", "reads-outlive-office", "A read that waited is served after leadership was lost",
            from: "etcd 20418",
            in: "Raft/Roles/Leader/LeaderRules"),
        .init(
            "25.2", "any-write-is-own-vote", "A candidate takes whatever the disk answers for its own vote",
            from: "etcd 20418", in: "Raft/Roles/Candidate/CandidateRules"),
        .init(
            "26.1", "lease-from-receipt", "A lease is measured from the answer, not from the question",
            from: "CockroachDB 133764", in: "Raft/Roles/Leader/Reads/LeaderRules+Reads"),
        .init(
            "26.2", "lease-without-margin", "A lease leaves no room for clocks that drift", from: "dissertation §6.4.1",
            in: "Raft/Reads/LeaderLease"),
        .init(
            "26.3", "lease-in-transfer", "A lease is kept while leadership is passed on", from: "openraft 1747",
            in: "Raft/Roles/Leader/Reads/LeaderRules+Reads", "Raft/Reads/LeaderLease"),
        .init(
            "26.4", "lease-forgotten-at-start", "A voter that starts again forgets the lease that may rest on it",
            from: "dissertation §6.4.1", in: "Raft/Roles/State/NodeState"),
        .init(
            "26.5", "lease-without-entry", "A lease rests on voters that do not hold the entry which allows it",
            from: "dissertation §6.4.1", in: "Raft/Roles/Leader/Reads/LeaderRules+Reads"),
        .init(
            "26.6", "leader-forgotten-under-lease",
            "A refused connection makes a voter forget a leader that may have a lease",
            from: "dissertation §6.4.1", in: "Raft/Rules/Suspicion"),
        .init(
            "26.7", "dead-leader-awaited", "A leader whose process ended is waited for as if it lived",
            from: "etcd, which waits its whole timeout", in: "Raft/Rules/Suspicion", scenario: "03-leader-killed"),
        .init(
            "27.1", "edge-without-term", "The term of the entry before the log's first one is taken for 0",
            from: "openraft 71a290cd", in: "Raft/Log/TermRuns"),
        .init(
            "27.2", "purge-one-too-many", "The log is purged one entry further than the snapshot goes",
            from: "openraft 71a290cd", in: "Raft/Rules/Snapshotting"),
        .init(
            "28.1", "old-snapshot-installed", "A snapshot older than what is committed is installed",
            from: "dissertation §5.1", in: "Raft/Rules/Following"),
        .init(
            "28.2", "matching-log-dropped", "A snapshot replaces a log that holds its last entry and more",
            from: "dissertation §5.1", in: "Raft/Rules/Following"),
        .init(
            "29.1", "purge-before-snapshot", "The log is purged before the snapshot is durable",
            from: "Pillai and others, 2014", in: "Raft/Rules/Snapshotting"),
        .init(
            "29.2", "snapshot-name-not-synced", "A snapshot counts before its name is durable",
            from: "Pillai and others, 2014", in: "RaftStorage/Snapshots/SnapshotFile"),
        .init(
            "30.1", "snapshot-without-configuration", "A snapshot leaves out the configuration", from: "redisraft 14",
            in: "Raft/StateMachine/Applier", profile: .churn),
        .init(
            "30.2", "snapshot-without-sessions", "A snapshot leaves out the clients' sessions", from: "redisraft 14",
            in: "Raft/StateMachine/Applier"),
        .init(
            "30.3", "rebuilt-not-taken", "A snapshot built for a damaged one of the same entry is not taken",
            from: "openraft 1829", in: "Raft/Snapshots/SnapshotState"),
        .init(
            "31.1", "retry-applied-twice", "A retried command is applied again", from: "dissertation §6.3",
            in: "Raft/StateMachine/Sessions/SessionTable"),
        .init(
            "31.2", "retry-after-new-leader", "A command retried in a later term is applied again",
            from: "dissertation §6.3", in: "Raft/StateMachine/Sessions/SessionTable"),
        .init(
            "31.3", "reply-not-stored", "A retried command is answered with nothing", from: "dissertation §6.3",
            in: "Raft/StateMachine/Sessions/SessionTable"),
        .init(
            "31.4", "expire-ends-active", "An order to end a silent session ends one that was heard of since",
            from: "dissertation §6.3", in: "Raft/StateMachine/Sessions/SessionTable"),
        .init(
            "32.1", "apply-before-commit", "What is durable is applied before it is committed", from: "Raft, Figure 2",
            in: "Raft/Roles/State/NodeState"),
        .init(
            "32.2", "apply-out-of-order", "Runs are applied out of order", from: "Raft, Figure 2",
            in: "Raft/StateMachine/Applier"),
        .init(
            "32.3", "apply-after-failure", "A state machine that failed is given more",
            from: "etcd's panic on a failed apply",
            in: "Raft/StateMachine/Applier"),
        .init(
            "33.1", "damage-is-the-end", "Damage in the middle of the log is taken for its end",
            from: "Alagappan and others, 2018", in: "RaftStorage/Log/SegmentWindow"),
        .init(
            "33.2", "suspect-end-is-torn", "A last frame that may have been acknowledged is cut as a torn one",
            from: "Alagappan and others, 2018", in: "RaftStorage/Log/SegmentWindow"),
        .init(
            "33.3", "sync-tried-again", "A sync that failed is tried again", from: "PostgreSQL, fsync, 2018",
            in: "RaftStorage/Log/LogFrameWriter"),
        .init(
            "33.4", "torn-end-overwritten", "New frames are written over a torn end of the log",
            from: "Pillai and others, 2014", in: "RaftStorage/Log/SegmentedLog"),
        .init(
            "33.5", "start-syncs-no-names", "A start promises entries in files whose names may not be durable",
            from: "Pillai and others, 2014", in: "RaftStorage/Log/SegmentedLog", "RaftStorage/Directory/DataDirectory"),
        .init(
            "34.1", "lost-disk-votes", "A member that lost its disk votes again under its old id",
            from: "Vanlightly, 2023", in: "Raft/Supervisor/NodeHandle"),
        .init(
            "34.2", "any-request-resets-timer", "Whatever a peer asks resets the election timer",
            from: "hashicorp/raft 666", in: "Raft/Roles/Follower/Follower"),
        .init(
            "34.3", "heartbeats-without-disk", "A leader whose disk does not answer leads on",
            from: "hashicorp/raft 666",
            in: "Raft/Roles/Leader/LeaderRules"),
        .init(
            "34.4", "peers-not-kept", "Which lives of the others a node has met is forgotten at a start",
            from: "Vanlightly, 2023", in: "RaftStorage/Directory/PeerFile"),
        .init(
            "35", "probe-for-ever", "A peer that has agreed is probed for ever", from: "etcd's progress states",
            in: "Raft/Roles/Leader/Replication/Progress"),
        .init(
            "36", "next-index-underflow", "Backing up goes past the first entry", from: "hashicorp/raft, nextIndex 0",
            in: "Raft/Roles/Leader/Replication/Progress"),
        .init(
            "37.1", "writer-goes-to-sleep", "What gathered while the disk was busy is forgotten", from: "lost wake-ups",
            in: "Raft/Log/LogWriter"),
        .init(
            "37.2", "apply-backlog-forgotten", "What a busy state machine could not take yet is forgotten",
            from: "lost wake-ups", in: "Raft/Roles/State/NodeState"),
        .init(
            "38.1", "never-leader-stays", "A leader that is never to lead does not hand over",
            from: "MongoDB, priority takeover", in: "Raft/Roles/Leader/LeaderRules+Transfer"),
        .init(
            "38.2", "preferred-to-and-fro", "Leadership moves between two preferred members",
            from: "MongoDB, priority takeover", in: "Raft/Roles/Leader/LeaderRules+Transfer"),
        .init(
            "38.3", "transfer-without-end", "A transfer that does not come about is never given up",
            from: "etcd, TestLeaderTransferTimeout", in: "Raft/Roles/Leader/LeaderRules+Transfer"),
        .init(
            "39.1", "forward-loss-is-nothing",
            "A write that was passed on and lost sight of is said to have done nothing",
            from: "etcd, forwarded proposals", in: "Raft/Node/Forwarding/ForwardLink"),
        .init(
            "39.2", "forward-sent-twice", "A write is passed on twice, in case that the first was lost",
            from: "etcd, forwarded proposals", in: "Raft/Node/Forwarding/ForwardLink"),
        .init(
            "40", "half-is-majority", "Half of an even number of voters is taken for a majority",
            from: "even clusters, Raft §5.2", in: "Raft/Membership/VoterQuorum"),
        .init(
            "41.1", "change-told-early", "A change of members is said to be done when it is appended",
            from: "RethinkDB 5289, reconfiguration", in: "Raft/Roles/Leader/Membership/LeaderRules+Membership",
            profile: .churn),
        .init(
            "41.2", "guard-ignored", "A change is made to other members than those that it was asked for",
            from: "lost updates", in: "Raft/Roles/Leader/Membership/LeaderRules+Membership", profile: .churn),
        .init(
            "41.3", "joint-of-another-kept", "A joint configuration that an earlier leader began is never left",
            from: "Raft §6", in: "Raft/Roles/Leader/Membership/LeaderRules+Membership", profile: .churn),
        .init(
            "41.4", "removed-stays-learner", "A voter that is removed stays as a learner",
            from: "Raft §6", in: "Raft/Membership/MembershipChange", profile: .churn),
        .init(
            "41.5", "unfit-promoted", "A learner is given a vote whatever it lacks",
            from: "etcd, promotion of learners", in: "Raft/Membership/MembershipChange", profile: .churn),
        .init(
            "42", "start-with-old-members", "A start knows the oldest members of its log, not the newest",
            from: "canonical/raft, rollback tests", in: "Raft/Snapshots/SnapshotRecovery", profile: .churn),
        .init(
            "43.1", "session-ends-early", "A silent session ends after half of its time",
            from: "dissertation §6.3", in: "Raft/StateMachine/Sessions/AppliedSessions"),
        .init(
            "43.2", "reply-forgotten-early", "A session forgets one reply more than its client has acknowledged",
            from: "dissertation §6.3", in: "Raft/StateMachine/Sessions/SessionTable"),
        .init(
            "44", "lease-by-own-timeout", "A leader takes its own election timeout for the time that voters wait",
            from: "hashicorp/raft, LeaderLeaseTimeout", in: "Raft/Reads/LeaderLease"),
        .init(
            "45.1", "committed-bytes-count-on", "What is committed counts as uncommitted for ever",
            from: "etcd, MaxUncommittedEntriesSize", in: "Raft/Roles/Leader/Replication/PendingProposals"),
        .init(
            "45.2", "room-not-told", "A leader never hears that its full disk has room again",
            from: "etcd, NOSPACE alarm", in: "Raft/Log/LogWriter"),
        .init(
            "45.3", "acked-without-room", "What a full disk did not take is acknowledged",
            from: "Ganesan and others, 2017", in: "Raft/Log/LogWriter"),
        .init(
            "46.1", "log-held-for-ever", "The log is kept for a peer that has long caught up",
            from: "CockroachDB, truncation and snapshots", in: "Raft/Roles/Leader/Replication/Progress"),
        .init(
            "46.2", "failed-build-is-last", "After a snapshot that could not be built no other one is",
            from: "openraft 1829", in: "Raft/Snapshots/SnapshotState"),
        .init(
            "46.3", "time-builds-nothing", "No snapshot is built because it is time",
            from: "hashicorp/raft, SnapshotInterval", in: "Raft/Snapshots/SnapshotPolicy"),
        .init(
            "46.4", "snapshot-named-too-early", "A snapshot is named after an entry before the last that it shows",
            from: "ZooKeeper, fuzzy snapshots", in: "Raft/StateMachine/Applier"),
        .init(
            "47.1", "peer-given-up", "A peer that could not be reached for long is not called any more",
            from: "lost wake-ups", in: "Raft/Supervisor/StreamSupervisor"),
        .init(
            "47.2", "lost-bytes-stay-in-flight", "What was lost with a stream counts as under way for ever",
            from: "etcd's progress states", in: "Raft/Roles/Leader/Replication/Progress"),
        .init(
            "48.1", "follower-reads-at-once", "A follower serves a read before it has applied what the leader named",
            from: "dissertation §6.4", in: "Raft/Reads/RemoteReads"),
        .init(
            "48.2", "fresh-by-newest-mark",
            "A follower takes the leader's word for its newest mark, not for the one that it speaks of",
            from: "CockroachDB, follower reads", in: "Raft/Reads/Freshness"),
        .init(
            "48.3", "asker-before-own-commit",
            "A leader answers a voter at once before an entry of its term is committed",
            from: "the model of reads", in: "Raft/Roles/Leader/Reads/LeaderRules+Reads"),
        .init(
            "48.4", "asker-without-quorum",
            "A leader and any one voter confirm a read",
            from: "the model of reads", in: "Raft/Roles/Leader/Reads/LeaderRules+Reads"),
        .init(
            "48.5", "learner-confirms-read",
            "A learner's request for a read index counts like a voter's",
            from: "the model of reads", in: "Raft/Roles/Leader/Reads/LeaderRules+Reads"),
        .init(
            "48.6", "asker-confirms-other-reads",
            "A request for a read index confirms all waiting reads",
            from: "the model of reads", in: "Raft/Roles/Leader/Reads/LeaderRules+Reads"),
        .init(
            "48.7", "read-index-commits-any-entry",
            "A follower commits through a read index whatever entry it holds there",
            from: "the model of reads", in: "Raft/Reads/RemoteReads"),
        .init(
            "49", "vote-in-one-copy", "A vote is written to one of its two copies",
            from: "Alagappan and others, 2018", in: "RaftStorage/Directory/VoteFile", profile: .disk),
        .init(
            "50", "recovery-of-any-member", "A cluster is recovered from a member though another one holds more",
            from: "etcd, disaster recovery", in: "Raft/Membership/Recovery/RecoveryPlan"),
        .init(
            "51", "leases-remembered",
            "Who begins to lead again lets clients' leases end when it had last known them to",
            from: "etcd, leases begin anew with a leader", in: "RaftServer/Leases/LeaseExpirer", profile: .keyvalue),
    ]

    // MARK: Places

    /// Those of the rules that this library adds to Raft: witnesses, copies in zones, timers, versions and relays.
    static let ofAddedRules: [DeclaredMutant] = [
        .init(
            "52.1", "probed-is-absent", "A witness stands in for a voter that is being probed",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/Witness", with: [.witness]),
        .init(
            "52.2", "behind-is-absent", "A witness stands in for a voter that answers but is behind",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/Witness", with: [.witness]),
        .init(
            "52.3", "unheard-is-absent", "A witness stands in for a voter that has not answered a new leader yet",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/Witness", with: [.witness]),
        .init(
            "52.4", "nobody-is-absent", "A witness never stands in",
            from: "the witness's purpose", in: "Raft/Roles/Leader/Zones/Witness", with: [.witness]),
        .init(
            "52.5", "told-witness-counts", "A witness counts for what it was told before a voter with data returned",
            from: "the rule for witnesses", in: "Raft/Roles/Leader/Replication/Commitment", with: [.witness]),
        .init(
            "52.6", "witness-known-late", "A witness counts as a voter with data until it has answered a heartbeat",
            from: "an earlier release", in: "Raft/Roles/Leader/Leader", with: [.witness]),
        .init(
            "52.7", "tolerance-without-copies", "A voter may fail, says the status, while writes are on one disk",
            from: "an earlier release", in: "Raft/Roles/Leader/LeaderRules+Health", with: [.witness]),
        .init(
            "52.8", "witness-told-without-zones", "A witness learns of entries that lack their second zone",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/DataCopies", with: [.witness, .copies]),
        .init(
            "52.9", "witness-needs-version", "A new witness gets no entries because its program has older commands",
            from: "an earlier release", in: "Raft/Roles/Leader/Membership/LeaderRules+Versions", profile: .churn,
            with: [.witness]),
        .init(
            "52.10", "stalled-is-present", "A voter that answers but stores nothing stops the writes for ever",
            from: "the rule for witnesses", in: "Raft/Roles/Leader/Zones/Witness",
            scenario: "75-witness-and-a-hanging-disk"),
        .init(
            "52.11", "witness-refuses-snapshot", "The server's witness takes its empty snapshot for damaged",
            from: "an earlier release", in: "RaftKeyValue/KeyValueMachine", profile: .keyvalue, with: [.witness]),
        .init(
            "52.12", "witness-told-without-quorum", "A witness learns of entries that it cannot help to commit",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/Witness",
            scenario: "75-witness-and-a-leader-without-a-quorum"),
        .init(
            "53.1", "no-zone-is-a-zone", "Members without a recorded zone count as one more zone",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/DataCopies", profile: .churn, with: [.copies]),
        .init(
            "53.2", "witness-is-a-zone", "A witness counts as a copy in its zone",
            from: "the rule for copies", in: "Raft/Roles/Leader/Zones/DataCopies",
            scenario: "76-leader-releases-the-witness"),
        .init(
            "53.3", "commit-without-zones", "A commit does not wait for the other zones",
            from: "the rule for copies", in: "Raft/Roles/Leader/Replication/Commitment", with: [.copies]),
        .init(
            "53.4", "leader-without-zones-stays", "A leader that reaches too few zones keeps leading",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/LeaderRules+Zones",
            "Raft/Roles/Leader/LeaderRules+Links", with: [.copies]),
        .init(
            "53.5", "change-loses-zone", "A change is accepted after which too few zones answer",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/LeaderRules+Zones", profile: .churn,
            with: [.copies]),
        .init(
            "53.6", "successor-without-zones", "Leadership goes back to a preferred member that reaches too few zones",
            from: "the rule for copies", in: "Raft/Roles/Leader/Zones/LeaderRules+Zones",
            "Raft/Roles/Leader/LeaderRules+Links",
            scenario: "76-preferred-leader-lacks-a-zone"),
        .init(
            "54.1", "rounds-never-longer", "Elections keep their length when answers come too late",
            from: "an earlier release", in: "Raft/Roles/State/ElectionPace", with: [.slowdown]),
        .init(
            "54.2", "slow-disks-never-lead", "Every leader steps down when all disks have become slow",
            from: "an earlier release", in: "Raft/Roles/State/ElectionPace", with: [.slowdown]),
        .init(
            "54.3", "timers-never-longer", "Derived timers do not follow a network that has become slower",
            from: "the rule for timers", in: "Raft/Membership/ClusterTiming", with: [.slowdown, .zones]),
        .init(
            "54.4", "timers-never-derived", "The leader records no timers",
            from: "the rule for timers", in: "Raft/Roles/Leader/Zones/DerivedTimers", with: [.zones]),
        .init(
            "54.5", "recorded-timers-win", "Recorded timers win over those that the operator has set",
            from: "an earlier release", in: "Raft/Membership/ClusterTiming", scenario: "77-own-timers-win"),
        .init(
            "55.1", "older-release-gets-entries", "A member of an older release is sent entries that it cannot read",
            from: "the rule for versions", in: "Raft/Roles/Leader/Membership/LeaderRules+Versions", profile: .churn),
        .init(
            "55.2", "downgraded-keep-leader",
            "Members that cannot read a raise of the version keep its leader in office",
            from: "an earlier release", in: "Raft/Roles/Leader/LeaderRules", scenario: "78-downgrade-races-with-a-raise"
        ),
        .init(
            "56.1", "relayed-counts-as-stored", "Entries count as stored when a relay is asked to pass them on",
            from: "the rule for relays", in: "Raft/Roles/Leader/Replication/Relay", with: [.zones]),
        .init(
            "56.2", "lost-relay-not-repeated", "Entries that a relay has lost are not sent again",
            from: "the rule for relays", in: "Raft/Roles/Leader/Replication/Relay", with: [.zones]),
        .init(
            "57.1", "campaign-one-change-back", "A node campaigns only if it voted before the last change of members",
            from: "an earlier release", in: "Raft/Roles/State/NodeState", scenario: "53-redirected-change-taken-back"),
        .init(
            "57.2", "deferred-without-deadline", "A deferred change waits beyond its deadline",
            from: "an earlier release", in: "Raft/Roles/Leader/Membership/LeaderRules+Membership",
            scenario: "53-deferred-request-has-a-deadline"),
    ]

    // MARK: Repairs

    static let ofRepairs: [DeclaredMutant] = [
        .init(
            "70.1", "rejoins-as-learner", "A voter that rejoins stays a learner", from: "the rules for rejoining",
            in: "Raft/Membership/MembershipChange", profile: .repairs),
        .init(
            "70.2", "rejoins-with-vote", "A new incarnation takes over the vote of the old one",
            from: "the rules for rejoining", in: "Raft/Membership/MembershipChange", profile: .repairs),
        .init(
            "70.3", "old-data-deleted-early", "What was set aside is deleted before it is replaced",
            from: "the rules for rejoining", in: "RaftStorage/Directory/DamagedData", profile: .repairs),
        .init(
            "70.4", "rejoiner-bootstraps", "A node forgets that it rejoins, and bootstraps again",
            from: "the rules for rejoining", in: "RaftStorage/Directory/DamagedData", profile: .repairs),
        .init(
            "70.5", "old-copy-known-to-one", "Only the leader that saw the acknowledgements notices an old copy",
            from: "the rules for rejoining", in: "Raft/Membership/StoredIndexes", profile: .repairs),
        .init(
            "70.6", "false-old-copy", "A member that is behind counts as an old copy", from: "the rules for rejoining",
            in: "Raft/Membership/StoredIndexes", profile: .repairs),
        .init(
            "70.7", "taken-back-without-commit", "A leader lets a member give its data up before it commits without it",
            from: "release 0.4.0", in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.1", "standby-at-once", "A standby does not wait for the delay", from: "the rules for standbys",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.2", "standby-ignores-pause", "A standby acts while standbys are paused", from: "the rules for standbys",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.3", "standby-of-any-zone", "A standby replaces a voter of another zone", from: "the rules for standbys",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.4", "standby-of-any-kind", "A standby with data replaces a witness", from: "the rules for standbys",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.5", "dead-rejoiner-not-replaced", "A voter that dies while it rejoins is never replaced",
            from: "the rules for standbys", in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.6", "only-silence-is-failure", "A voter that answers but stores nothing is never replaced",
            from: "release 0.4.0", in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
    ]

    // MARK: Hosts

    static let ofHosts: [DeclaredMutant] = [
        .init(
            "61.1", "cleaning-drops-entries", "A segment is removed without a copy of its entries",
            from: "the shared log", in: "RaftStorage/Groups/SharedLog+Cleaning", profile: .hosts),
        .init(
            "61.2", "cleaning-drops-tombstones", "A segment is removed without a copy of its tombstones",
            from: "the shared log", in: "RaftStorage/Groups/SharedLog+Cleaning", profile: .hosts),
        .init(
            "61.3", "shared-ack-before-sync", "A group's write counts before the shared sync", from: "the shared log",
            in: "RaftStorage/Groups/SharedLog", profile: .hosts),
        .init(
            "61.4", "shared-log-never-cleaned", "The log grows for ever", from: "the shared log",
            in: "RaftStorage/Groups/SharedLog+Cleaning", profile: .hosts),
        .init(
            "61.5", "missing-segment-unnoticed", "A host starts without its oldest segment", from: "the shared log",
            in: "RaftStorage/Groups/LogBeginning", profile: .hosts),
        .init(
            "62.1", "founds-after-lost-disk", "A founder's incarnation does not depend on its directory",
            from: "the life of a group", in: "RaftGroups/Rules/FoundingRules", profile: .hosts),
        .init(
            "62.2", "member-is-tidied-away", "A host removes a replica that is still a member",
            from: "the life of a group", in: "RaftGroups/Rules/MoveRules", profile: .hosts),
        .init(
            "62.3", "left-replica-stays", "A host keeps a replica that has moved away", from: "the life of a group",
            in: "RaftGroups/Rules/MoveRules", profile: .hosts),
        .init(
            "62.4", "move-ends-as-learner", "A move is done once the target is a learner", from: "the life of a group",
            in: "RaftGroups/Rules/MoveRules", profile: .hosts),
        .init(
            "62.5", "tombstone-goes-by-name", "A tombstone ends every group of its name", from: "the life of a group",
            in: "RaftGroups/Rules/EndingRules", profile: .hosts),
        .init(
            "62.6", "founds-without-agreement", "A group is founded although another call has claimed its name",
            from: "the life of a group", in: "RaftGroups/Rules/FoundingRules", profile: .hosts),
        .init(
            "63.1", "rests-beside-silent-host", "A host's silence wakes no group", from: "the rule for rest",
            in: "RaftGroups/Network/HostConnections", profile: .hosts),
        .init(
            "63.2", "rests-after-closed-link", "A closed link wakes no follower", from: "the rule for rest",
            in: "RaftGroups/Network/Link", profile: .hosts),
        .init(
            "64.1", "drained-host-leads", "A drained host keeps its leaderships", from: "the rule for leaders",
            in: "RaftGroups/Rules/BalanceRules", profile: .hosts),
        .init(
            "65.1", "recovery-ends-old-replica-first", "A recovery ends the old replica before the new one begins",
            from: "the recovery of a group", in: "RaftGroups/Replicas/ReplicaManager+Recovery", profile: .hosts),
        .init(
            "65.2", "recovery-asks-nobody", "A group is recovered although its majority answers",
            from: "the recovery of a group", in: "RaftGroups/Rules/RecoveryRules", profile: .hosts),
        .init(
            "65.3", "superseded-replica-stays", "An old replica outlives the recovery of its group",
            from: "the recovery of a group", in: "RaftGroups/Network/HostMessage", profile: .hosts),
        .init(
            "65.4", "recovery-overlooks-starting-host", "A replica that is starting counts as lost",
            from: "the recovery of a group", in: "RaftGroups/Rules/RecoveryRules", profile: .hosts),
        .init(
            "65.5", "recovery-overlooks-stopped-replica", "A stopped replica counts as lost",
            from: "the recovery of a group", in: "RaftGroups/Rules/EndingRules", profile: .hosts),
        .init(
            "66.1", "returned-host-stays-empty", "A voter that has ended its old replica gets no new one",
            from: "release 0.4.0", in: "RaftGroups/Placement/PlacementRules", profile: .placement),
        .init(
            "66.2", "move-never-given-up", "A move waits for ever for a target without room", from: "release 0.4.0",
            in: "RaftGroups/Placement/PlacementHistory", profile: .placement),
        .init(
            "66.3", "surplus-voters-stay", "A group keeps more voters than it should have", from: "release 0.4.0",
            in: "RaftGroups/Placement/PlacementRules", profile: .placement),
        .init(
            "66.4", "stalled-host-plans", "A host whose disk hangs plans, and waits for its own answers",
            from: "release 0.4.0", in: "RaftGroups/Placement/Planner", "RaftGroups/Requests/RequestServer",
            "RaftGroups/Network/HostConnections", profile: .placement),
    ]

    // MARK: Applications

    static let ofApplications: [DeclaredMutant] = [
        .init(
            "58.1", "timer-fires-early", "A timer fires with any entry for timers", from: "the rule for timers",
            in: "RaftApplication/Time/TimerTable", profile: .application),
        .init(
            "58.2", "moved-timer-stays", "A timer that was set again keeps its earlier time",
            from: "the rule for timers", in: "RaftApplication/Time/TimerTable", profile: .application),
        .init(
            "58.3", "snapshot-without-timers", "A restored member has no timers", from: "the rule for timers",
            in: "RaftApplication/Hosting/SavedContext", profile: .application),
        .init(
            "59.1", "time-goes-back", "An entry gets its leader's time even if that is earlier",
            from: "the rule for time", in: "RaftApplication/ApplicationContext", profile: .application),
        .init(
            "59.2", "one-clock-is-enough", "A leader trusts its own clock against a quorum", from: "the rule for time",
            in: "RaftApplication/Time/MemberClocks", profile: .application),
        .init(
            "60.1", "failed-effect-is-done", "An effect that has failed is not tried again",
            from: "the rule for effects", in: "RaftApplication/Hosting/DutyRules", profile: .application),
        .init(
            "60.2", "snapshot-without-effects", "A restored member has no effects", from: "the rule for effects",
            in: "RaftApplication/Hosting/SavedContext", profile: .application),
        .init(
            "60.3", "effects-share-an-id", "All effects of an entry have one id", from: "the rule for effects",
            in: "RaftApplication/ApplicationContext", profile: .application),
        .init(
            "60.4", "lost-report-not-repeated", "Effects stay in the state if the entry about their end is refused",
            from: "the rule for effects", in: "RaftApplication/Hosting/DutyRules", profile: .application),
    ]
}
