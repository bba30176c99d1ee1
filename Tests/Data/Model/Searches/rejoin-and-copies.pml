// Three voters in three zones, and two copies. Node 0 sets its data aside at any time, and rejoins.
//
// reaches: secondIncarnationVoted secondIncarnationCounted committedInLastTerm
// broken: TRUNCATES_AND_VOTES violates CommittedEntriesStay
// broken: REBINDS_VOTER violates CommittedEntriesStay
#define NODES 3
#define TERMS 3
#define ENTRIES 9
#define VOTERS 7
#define COPIES 2
#define ZONE_A 1
#define ZONE_B 2
#define LOSES_DISK 0
#define REJOINS
#define FIRST_LEADERS 3
#define WRITES 0
#define SYNCS_LATE 0
#include "../Raft.pml"
