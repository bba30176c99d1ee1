// A correct program. Two members keep their state in files, and forget at a restart what they have shown.
//
// reaches: abstained successorSealed laggardRestored
// broken: NEVER_ABSTAINS violates CorrectProgramsRun
// broken: SEALS_ONLY_OWN_PARTS violates AllIsSealed
#define NODES 3
#define ENTRIES 5
#define COMMANDS 2
#define ELECTIONS 1
#define KILLS 2
#define SNAPSHOTS 1
#define PURGES
#define CORRECT
#define OWN_FILES
#include "../Seals.pml"
