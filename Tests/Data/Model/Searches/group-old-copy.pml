// A group is created on all hosts. Host 2 starts from an old copy of its directory, and no beat reveals that.
//
// reaches: begunLate metFounderRefused
// broken: MEETINGS_IGNORED violates VoterNeverStartsEmpty
// broken: SILENT_VOTERS_IGNORED violates VoterNeverStartsEmpty
// The real rules, with faults that they do not withstand:
// broken: RESTORED_DURING_CALL violates VoterNeverStartsEmpty
// broken: PEER_LOSES_DISK violates VoterNeverStartsEmpty
// broken: PEER_IS_DISCARDED violates VoterNeverStartsEmpty
#define FIRST_CALLS (CREATE | TEND)
#define SECOND_CALLS (CREATE | TEND)
#define RESTORE 4
#include "../GroupLife.pml"
