// The same for three of five members.
//
// reaches: firstElection survivorElected
#define NODES 5
#define TERMS 2
#define ENTRIES 2
#define BOOTSTRAPPED_AGAIN 28
#include "../Starts.pml"
