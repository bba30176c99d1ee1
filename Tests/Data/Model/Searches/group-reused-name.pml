// A group on all hosts. Host 2 loses its disk, knows no other host, and founds the name again.
//
// reaches: foundedTwice keptDespiteTombstone erased setAside
// broken: TOMBSTONE_BY_NAME violates ErasedOnlyIfDeleted
#define FIRST_CALLS (CREATE | DELETE | RECOVER | TEND)
#define SECOND_CALLS 0
#define FOUNDED 7
#define FIRST_FOUNDERS 4
#define HAVE_MET false
#define LOSE_DISK 4
#include "../GroupLife.pml"
