// Two copies while the voters change. The operator may go back to one copy at any time.
//
// reaches: relaxedDuringJointChange takenBackBeforeCommit committedInOneZone committedInLastTerm
#define NODES 3
#define TERMS 3
#define ENTRIES 5
#define VOTERS 3
#define COPIES 2
#define ZONE_A 3
#define ZONE_B 4
#define WRITES 0
#define SYNCS_LATE 0
#define VOTER_SETS OFFER(3) OFFER(4) OFFER(6)
#include "../Raft.pml"
