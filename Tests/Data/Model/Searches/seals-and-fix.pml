// A corrected build replaces one that gives random replies, member by member.
//
// reaches: endedByBuild
// broken: ONLY_OPERATORS_RESUME violates StopEnds
#define NODES 3
#define ENTRIES 6
#define ELECTIONS 1
#define KILLS 3
#define CORRECTED
#include "../Seals.pml"
