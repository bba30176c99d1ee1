// Three voters. Node 0 loses its disk at any time; it is removed, added again, bound and promoted.
//
// reaches: secondIncarnationVoted secondIncarnationCounted crashed overwritten committedInLastTerm
// broken: ANY_INCARNATION_VOTES violates CommittedEntriesStay
// broken: ANY_INCARNATION_ACKNOWLEDGES violates CommittedEntriesStay
// broken: UNBOUND_NODE_VOTES violates OneLeaderPerTerm
#define NODES 3
#define TERMS 4
#define ENTRIES 10
#define VOTERS 7
#define LOSES_DISK 0
#define FIRST_LEADERS 3
#define WRITES 0
#include "../Raft.pml"
