// Two voters with data and a witness, which stands in while node 0 rejoins.
//
// reaches: secondIncarnationVoted witnessCounted witnessVoted
#define NODES 3
#define TERMS 3
#define ENTRIES 9
#define VOTERS 7
#define WITNESSES 4
#define MAY_FALL_SILENT 1
#define LOSES_DISK 0
#define REJOINS
#define FIRST_LEADERS 3
#define WRITES 0
#define SYNCS_LATE 0
#include "../Raft.pml"
