// Two operators recover a group on all hosts. The replicas on hosts 0 and 1 may stop.
//
// reaches: refusedForStopped recoveredFromStale setAside
// broken: RECOVERY_IGNORES_STOPPED violates RecoveryTakesLongest
// broken: RECOVERY_IGNORES_RIVAL violates RecoveredOnce
#define FIRST_CALLS RECOVER
#define SECOND_CALLS RECOVER
#define FOUNDED 7
#define STOP 3
#include "../GroupLife.pml"
