// Three nodes, and changes to any set of them.
//
// reaches: takenBackBeforeCommit redirected redirectionTakenBack leaderWithoutVote overwritten committedInLastTerm
// broken: OLD_CAMPAIGN_RULE violates ElectableWithAllUp
// broken: TAKES_BACK_AT_ONCE violates CommittedEntriesStay
// broken: TAKES_BACK_AT_ONCE violates OneLeaderPerTerm
#define NODES 3
#define TERMS 3
#define ENTRIES 5
#define VOTERS 3
#define WRITES 0
#define VOTER_SETS OFFER(1) OFFER(2) OFFER(3) OFFER(4) OFFER(5) OFFER(6) OFFER(7)
#include "../Raft.pml"
