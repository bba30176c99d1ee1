// Two nodes with data and a witness, while the voters change. The leader may lose its vote.
//
// reaches: witnessCounted witnessVoted leaderWithoutVote redirectionTakenBack crashed committedInLastTerm
#define NODES 3
#define TERMS 3
#define ENTRIES 5
#define VOTERS 7
#define WITNESSES 4
#define WRITES 0
#define VOTER_SETS OFFER(1) OFFER(2) OFFER(3) OFFER(5) OFFER(6) OFFER(7)
#include "../Raft.pml"
