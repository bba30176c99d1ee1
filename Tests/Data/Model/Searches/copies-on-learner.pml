// Two copies. Voters 0 and 1 are in one zone, and only learner 3 is in another. Node 2 is a witness in a third zone.
// The learner and the witness are not recorded at first, so nothing can be committed before an entry records them.
//
// reaches: learnerCounted witnessCounted relaxedBeforeCommit committedInLastTerm
// broken: OLD_ZONE_RULE OLD_WITNESS_RULE violates WritesInTwoZones
#define NODES 4
#define TERMS 2
#define ENTRIES 4
#define VOTERS 7
#define WITNESSES 4
#define COPIES 2
#define ZONE_A 3
#define ZONE_B 8
#define UNRECORDED 12
#define MAY_FALL_SILENT 3
#define SYNCS_LATE 0
#include "../Raft.pml"
