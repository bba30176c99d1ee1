// Two operators create one name, on hosts 0 and 1 and on hosts 1 and 2. Host 0 may lose its disk.
//
// reaches: refusedForClaim agreedInLastRound
// broken: ANY_DISK_FOUNDS violates VoterNeverStartsEmpty
#define FIRST_CALLS CREATE
#define SECOND_CALLS CREATE
#define FIRST_FOUNDERS 3
#define SECOND_FOUNDERS 6
#define LOSE_DISK 1
#include "../GroupLife.pml"
