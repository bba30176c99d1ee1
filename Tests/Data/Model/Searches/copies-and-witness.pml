// Two copies, with one voter in each of two zones and a witness in a third.
//
// reaches: witnessVoted relaxedBeforeCommit committedInOneZone crashed committedInLastTerm
// broken: WITNESS_IGNORES_ZONES violates ElectableAfterZoneLoss
#define NODES 3
#define TERMS 3
#define ENTRIES 4
#define VOTERS 7
#define WITNESSES 4
#define COPIES 2
#define ZONE_A 1
#define ZONE_B 2
#include "../Raft.pml"
