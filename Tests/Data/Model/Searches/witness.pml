// Two voters with data and a witness.
//
// reaches: witnessCounted stoodInAfterReturn witnessVoted recovered crashed overwritten committedInLastTerm
// broken: OLD_WITNESS_RULE violates WritesOnEnoughDisks
// broken: OLD_WITNESS_RULE violates ElectableAfterFailure
// broken: PROBED_IS_ABSENT violates WritesOnEnoughDisks
// broken: BEHIND_IS_ABSENT violates WritesOnEnoughDisks
// broken: STANDS_IN_FOR_EVER violates WritesOnEnoughDisks
// broken: WITNESS_IGNORES_TERM violates ElectableWithAllWrites
#define NODES 3
#define TERMS 3
#define ENTRIES 5
#define VOTERS 7
#define WITNESSES 4
#include "../Raft.pml"
