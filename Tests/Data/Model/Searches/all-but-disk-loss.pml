// A witness, two copies and changes of the voters together.
//
// reaches: witnessCounted leaderWithoutVote redirectionTakenBack relaxedDuringJointChange crashed committedInLastTerm
#define NODES 3
#define TERMS 2
#define ENTRIES 5
#define VOTERS 7
#define WITNESSES 4
#define COPIES 2
#define ZONE_A 1
#define ZONE_B 2
#define WRITES 0
#define VOTER_SETS OFFER(2) OFFER(5) OFFER(6) OFFER(7)
#include "../Raft.pml"
