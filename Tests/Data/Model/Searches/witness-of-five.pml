// Two voters with data in each of two zones, and a witness. Any of them may fail.
//
// reaches: witnessCounted witnessVoted recovered overwritten committedInLastTerm
// broken: WITNESS_IGNORES_QUORUM violates ElectableWithAllWrites
#define NODES 5
#define TERMS 2
#define ENTRIES 3
#define VOTERS 31
#define WITNESSES 16
#define SYNCS_LATE 0
#include "../Raft.pml"
