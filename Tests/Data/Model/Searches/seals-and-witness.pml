// Two members with data and a witness. One is cut off, logs are purged, and a digest closes any member.
//
// reaches: laggardRestored repaired stopSettled
// broken: WITNESS_MATCHES violates FewCopiesStop
#define NODES 2
#define WITNESS
#define ENTRIES 5
#define COMMANDS 2
#define ELECTIONS 1
#define KILLS 1
#define ABSENCES 1
#define VERDICTS 1
#define PURGES
#include "../Seals.pml"
