// A program gives a random reply, while leaders change, and members make snapshots and are killed.
// OWN_FILES is no wrong rule: it shows that the promise needs a state in memory.
//
// reaches: successorSealed closedLeader repaired stopSettled
// broken: SEALS_BEFORE_OPENING violates SealsAgree
// broken: SNAPSHOTS_LACK_LEDGER violates SealedRepliesStay
// broken: CLOSED_MEMBER_SAVES violates SealedRepliesStay
// broken: CLOSED_LEADER_SENDS violates SealedRepliesStay
// broken: NO_SNAPSHOT_IN_STOP violates StopSavesState
// broken: OWN_FILES violates SealedRepliesStay
#define NODES 3
#define ENTRIES 5
#define ELECTIONS 2
#define KILLS 2
#define SNAPSHOTS 1
#include "../Seals.pml"
