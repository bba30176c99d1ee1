// A group on two hosts is deleted and recovered. A replica that stops does not know its generation.
//
// reaches: erased setAsideByTombstone refusedForStopped
#define FIRST_CALLS DELETE
#define SECOND_CALLS (RECOVER | TEND)
#define FOUNDED 3
#define STOP 2
#define HIDE_GENERATION 2
#include "../GroupLife.pml"
