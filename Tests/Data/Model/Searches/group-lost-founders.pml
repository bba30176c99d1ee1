// One operator creates a group on hosts 0 and 1, again and again. Both may lose their disks.
//
// reaches: foundedTwice lostClaimIgnored
#define FIRST_CALLS (CREATE | TEND)
#define SECOND_CALLS 0
#define FIRST_FOUNDERS 3
#define LOSE_DISK 3
#define ROUNDS 2
#include "../GroupLife.pml"
