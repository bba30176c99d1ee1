// The bounds, the state of each node, and the ground truth.
//
// A set of nodes is a bit mask: node 0 is 1, node 1 is 2, node 2 is 4. A file in Searches/ defines NODES, TERMS (the
// highest term), ENTRIES (the longest log), VOTERS, and whichever of the following it needs. With
// VOTER_SETS, a list of OFFER(set), the voters may change to these sets. With LOSES_DISK, that node loses its disk.

#ifndef WITNESSES
#define WITNESSES 0
#endif
#ifndef COPIES
#define COPIES 1
#endif
// The true zones. A node in neither is in a third one.
#ifndef ZONE_A
#define ZONE_A 0
#define ZONE_B 0
#endif
// Members whose zone and kind the first configuration does not record.
#ifndef UNRECORDED
#define UNRECORDED 0
#endif
// Whether a leader sends entries before they are on its own disk.
#ifndef SYNCS_LATE
#define SYNCS_LATE 1
#endif
// Whether clients write. The first entry of a term and a configuration are checked like writes in any case.
#ifndef WRITES
#define WRITES 1
#endif
// The nodes that may lead term 1. Others are left out if they are symmetric to one of these.
#ifndef FIRST_LEADERS
#define FIRST_LEADERS 1
#endif
// A silent witness needs no step of its own: it is only sent nothing.
#ifndef MAY_FALL_SILENT
#define MAY_FALL_SILENT WITH_DATA
#endif

#define SET(n) (1 << (n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define EVERYBODY (SET(NODES) - 1)
#define WITH_DATA (EVERYBODY & ~WITNESSES)
#define COUNT(set) memberCount[set]
#define MAJORITY(set) (COUNT(set) / 2 + 1)
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define EACH(n) for (n : 0 .. NODES - 1)

// An entry holds its term and the configuration in force, so a write repeats the configuration before it.
#define TERM(entry) ((entry) & 7)
#define CONFIGURATION(entry) ((entry) & ~7)
#define OLD(entry) (((entry) >> 3) & 31)
#define NEW(entry) (((entry) >> 8) & 31)  // Empty unless the configuration is joint.
#define WITH_VOTERS(entry, old, new) (((entry) & ~(1023 << 3)) | ((old) << 3) | ((new) << 8))
#define TWO_COPIES (1 << 13)
#define ALL_RECORDED (1 << 14)
// What the configuration says about the node that loses its disk. With none of these bits it is an unbound member.
#define REMOVED (1 << 15)
#define BINDS_FIRST (1 << 16)
#define BINDS_SECOND (1 << 17)

#define IS_QUORUM(nodes, entry) \
    (COUNT((nodes) & OLD(entry)) >= MAJORITY(OLD(entry)) \
     && (NEW(entry) == 0 || COUNT((nodes) & NEW(entry)) >= MAJORITY(NEW(entry))))

typedef Node {
    int log[ENTRIES + 1];  // Index 0 is always empty.
    byte lastIndex;
    byte currentTerm;
    // The rest is zero unless the node leads.
    byte leads;
    byte unsyncedCount;
    byte commitIndex;
    byte changeIndex;  // The newest configuration, or the first entry of the term if that is later.
    byte lastForWitness;
    byte matchIndex[NODES]
}
Node node[NODES];

#define CURRENT(n) node[n].log[node[n].lastIndex]
#define LAST_ID(n) (TERM(CURRENT(n)) * 16 + node[n].lastIndex)
#define DURABLE(n) (node[n].lastIndex - node[n].unsyncedCount)

// The ground truth.
byte highestTerm;  // Every term through this one has had a leader.
byte newestLeader;
int committed[ENTRIES + 1];  // Every entry that any leader has committed.
byte committedCount;
byte silent[NODES];  // For each leader: the nodes that have not answered it for an election timeout of its term.
byte returning[NODES];  // For each leader: the voters that answer again, and for which a witness still stands in.
byte recovering;  // Nodes that were silent and have not caught up since.
byte mayHaveOneCopy;  // The operator has asked for one copy, whether or not that was committed.
byte isDiskLost;
#ifdef READS
byte lostTerm;  // The term on the lost disk.
#endif
byte isCommitUnderWay;  // The witness has stored a part of the entries that its acknowledgement would commit.

// The peer, voter set or electorate of the step that is being taken.
byte choice;

// Temporary values. None outlives a d_step, so they are no part of the state.
hidden byte memberCount[32];
hidden byte i, j, k, holders, disks, common, campaigners, willing, failed, found;
hidden int next;
