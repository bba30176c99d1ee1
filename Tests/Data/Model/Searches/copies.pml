// Two copies. Voters 0 and 1 are in one zone and voter 2 in another. Learner 3 is in the first zone, which is not
// recorded at first.
//
// reaches: relaxedBeforeCommit committedInOneZone crashed committedInLastTerm
// broken: OLD_ZONE_RULE violates WritesInTwoZones
#define NODES 4
#define TERMS 2
#define ENTRIES 4
#define VOTERS 7
#define COPIES 2
#define ZONE_A 11
#define ZONE_B 4
#define UNRECORDED 8
#define FIRST_LEADERS 5
#include "../Raft.pml"
