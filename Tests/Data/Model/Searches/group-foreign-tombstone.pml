// A group is recovered while the replica on host 1 may stop and not know its generation. Host 2 may lose its disk, and then
// found and delete the name again.
//
// reaches: refusedForStopped
#define FIRST_CALLS RECOVER
#define SECOND_CALLS RECOVER
#define FOUNDED 7
#define STOP 2
#define HIDE_GENERATION 2
#define FOREIGN_TOMBSTONE
#include "../GroupLife.pml"
