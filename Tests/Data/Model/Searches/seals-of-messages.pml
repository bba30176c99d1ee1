// Two commands send a message on some members only. Repairs use snapshots that are not sealed yet.
//
// reaches: unsealedSnapshotSent successorSealed stopSettled
// broken: OMITS_EMPTY_LEDGER violates SealedRepliesStay
#define NODES 3
#define ENTRIES 5
#define COMMANDS 2
#define ELECTIONS 1
#define MESSAGES
#include "../Seals.pml"
