// Three voters. One of them reads.
//
// reaches: deposedLeaderAnswered overwritten committedInLastTerm
// broken: ASKER_OF_ANY_TERM violates ReadsSeeCommits
// broken: ANSWERS_BEFORE_OWN_COMMIT violates ReadsSeeCommits
// broken: REQUEST_CONFIRMS_LATER_READS violates ReadsSeeCommits
// broken: ANSWER_COMMITS_ANY_ENTRY violates CommittedEntriesStay
#define NODES 3
#define TERMS 3
#define ENTRIES 4
#define VOTERS 7
#define SYNCS_LATE 0
#define READS
#include "../Raft.pml"
