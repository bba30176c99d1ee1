// Three voters. Node 0 is rebuilt, and either of its incarnations may read.
//
// reaches: deposedLeaderAnswered secondIncarnationAsked secondIncarnationVoted committedInLastTerm
// broken: ANY_INCARNATION_ASKS violates ReadsSeeCommits
// broken: UNNAMED_INCARNATION_ASKS violates ReadsSeeCommits
#define NODES 3
#define TERMS 2
#define ENTRIES 9
#define VOTERS 7
#define LOSES_DISK 0
#define FIRST_LEADERS 3
#define WRITES 0
#define SYNCS_LATE 0
#define READS
#include "../Raft.pml"
