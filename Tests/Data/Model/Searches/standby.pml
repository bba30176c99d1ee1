// Three voters in three zones, and a standby in the zone of node 1.
//
// reaches: standbyVotes swappedWithoutStandby takenBackBeforeCommit committedInLastTerm
// broken: SWAPS_IN_ONE_STEP violates CommittedEntriesStay
// broken: STANDBY_OF_ANY_ZONE violates VotersKeepPlaces
#define NODES 4
#define TERMS 3
#define ENTRIES 5
#define VOTERS 7
#define ZONE_A 1
#define ZONE_B 10
#define STANDBYS
#define VOTER_SETS OFFER(7) OFFER(11) OFFER(13) OFFER(14)
#define WRITES 0
#define SYNCS_LATE 0
#include "../Raft.pml"
