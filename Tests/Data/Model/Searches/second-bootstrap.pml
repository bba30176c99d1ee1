// Two of three members lose their disks at any time, and are bootstrapped again.
//
// reaches: firstElection survivorElected
// broken: MAJORITY_FOUNDS violates CommittedEntriesStay
// broken: VOTES_BEFORE_MEETING violates CommittedEntriesStay
#define NODES 3
#define TERMS 3
#define ENTRIES 3
#define BOOTSTRAPPED_AGAIN 6
#include "../Starts.pml"
