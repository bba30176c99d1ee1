// A follower gets a build with another `apply`, and is taken back. It may make a snapshot and purge at any time.
//
// reaches: snapshotDiscarded wentBack
// broken: KEEPS_FAILED_SNAPSHOT violates EarlierBuildMatches
// broken: PURGES_BEFORE_SEAL violates LogContinuesSnapshot
#define NODES 3
#define ENTRIES 5
#define COMMANDS 2
#define KILLS 2
#define SNAPSHOTS 1
#define PURGES
#define CHANGED
#include "../Seals.pml"
