// Two of three members go back to old copies of their directories. The third answers them, or is silent.
//
// reaches: electedAfterAnswer stoppedWithData
// broken: VOTES_WITHOUT_ASKING violates OldCopiesLose
// broken: GIVES_UP_COMMITS violates KnownCommitsStay
#define NODES 3
#define TERMS 3
#define ENTRIES 3
#define ROLLED_BACK 6
#include "../Starts.pml"
