// Two operators create one name, on hosts 0 and 1 and on host 2.
//
// reaches: refusedForClaim agreedInLastRound
// broken: NO_AGREEMENT violates FoundedOnce
// broken: FOUNDERS_ARE_QUORUM violates FoundedOnce
#define FIRST_CALLS CREATE
#define SECOND_CALLS CREATE
#define FIRST_FOUNDERS 3
#define SECOND_FOUNDERS 4
#define ROUNDS 2
#include "../GroupLife.pml"
