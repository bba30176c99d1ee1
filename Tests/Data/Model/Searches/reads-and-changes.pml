// A voter or a learner reads while the voters change among four nodes.
//
// reaches: deposedLeaderAnswered answeredWhileJoint takenBackBeforeCommit leaderWithoutVote committedInLastTerm
// broken: ANY_TWO_ARE_QUORUM violates ReadsSeeCommits
// broken: NEW_VOTERS_CONFIRM violates ReadsSeeCommits
#define NODES 4
#define TERMS 2
#define ENTRIES 4
#define VOTERS 7
#define WRITES 0
#define SYNCS_LATE 0
#define VOTER_SETS OFFER(7) OFFER(14) OFFER(8)
#define READS
#include "../Raft.pml"
