// One operator deletes a group on all hosts, while another recovers it.
//
// reaches: erased setAsideByTombstone keptDespiteTombstone endedAnotherGeneration
// broken: ERASES_INSTEAD_OF_SETTING_ASIDE violates ErasedOnlyIfDeleted
#define FIRST_CALLS DELETE
#define SECOND_CALLS RECOVER
#define FOUNDED 7
#include "../GroupLife.pml"
