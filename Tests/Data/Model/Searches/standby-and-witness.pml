// Two voters in two zones, a witness, two copies, and a standby in the zone of node 1.
//
// reaches: standbyVotes witnessCounted learnerCounted takenBackBeforeCommit
#define NODES 4
#define TERMS 2
#define ENTRIES 4
#define VOTERS 7
#define WITNESSES 4
#define COPIES 2
#define MAY_FALL_SILENT 10
#define ZONE_A 1
#define ZONE_B 10
#define STANDBYS
#define VOTER_SETS OFFER(7) OFFER(11) OFFER(13) OFFER(14)
#define WRITES 0
#define SYNCS_LATE 0
#include "../Raft.pml"
