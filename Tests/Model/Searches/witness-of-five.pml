// Two voters with data in each of two zones, and a witness. The second zone may fall silent.
//
// reaches: witnessCounted witnessVoted recovered overwritten committedInLastTerm
#define NODES 5
#define TERMS 2
#define ENTRIES 3
#define VOTERS 31
#define WITNESSES 16
#define MAY_FALL_SILENT 12
#define SYNCS_LATE 0
#include "../Raft.pml"
