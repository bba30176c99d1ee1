// Two voters with data and a witness. Any of them asks for a read index.
//
// reaches: deposedLeaderAnswered witnessAsked witnessCounted committedInLastTerm
#define NODES 3
#define TERMS 3
#define ENTRIES 3
#define VOTERS 7
#define WITNESSES 4
#define READS
#include "../Raft.pml"
