// The member that matches is killed or cut off, and an operator accepts another state, even twice.
//
// reaches: endedByCopy
// broken: IGNORES_ACCEPTANCE violates AcceptedStateWins
// broken: RESUMES_BEFORE_COPY violates AcceptedStateIsCopied
#define NODES 3
#define ENTRIES 7
#define ELECTIONS 2
#define KILLS 1
#define ABSENCES 1
#define ACCEPTANCES 2
#include "../Seals.pml"
