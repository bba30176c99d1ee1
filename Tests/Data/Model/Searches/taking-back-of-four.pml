// Four nodes. The voters are three of them, three others, or the fourth alone.
//
// reaches: takenBackBeforeCommit redirectionTakenBack leaderWithoutVote overwritten committedInLastTerm
#define NODES 4
#define TERMS 3
#define ENTRIES 5
#define VOTERS 7
#define WRITES 0
#define SYNCS_LATE 0
#define VOTER_SETS OFFER(7) OFFER(14) OFFER(8)
#include "../Raft.pml"
