// One operator deletes a group on hosts 0 and 1 while another still creates it.
//
// reaches: agreedInLastRound erased
#define FIRST_CALLS (CREATE | TEND)
#define SECOND_CALLS DELETE
#define FIRST_FOUNDERS 3
#include "../GroupLife.pml"
