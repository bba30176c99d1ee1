// The state and the properties of GroupLife.pml. A set of hosts is a bit mask.
//
// A search defines FIRST_CALLS and SECOND_CALLS, the calls that each of two callers may make, and any of these bounds.

// The hosts on which each caller creates the group.
#ifndef FIRST_FOUNDERS
#define FIRST_FOUNDERS 7
#endif
#ifndef SECOND_FOUNDERS
#define SECOND_FOUNDERS 7
#endif
// The hosts on which the group exists at the start.
#ifndef FOUNDED
#define FOUNDED 0
#endif
// The hosts that may lose their disk, once each.
#ifndef LOSE_DISK
#define LOSE_DISK 0
#endif
// The hosts that may start from a copy of their directory that is older than the group.
#ifndef RESTORE
#define RESTORE 0
#endif
// The hosts whose replica may stop, and start again.
#ifndef STOP
#define STOP 0
#endif
// The hosts whose replica does not know its generation while it is stopped.
#ifndef HIDE_GENERATION
#define HIDE_GENERATION 0
#endif
// Whether all hosts know each other. Otherwise the founders alone are a quorum.
#ifndef HAVE_MET
#define HAVE_MET true
#endif
// Rounds of Paxos, at most 3.
#ifndef ROUNDS
#define ROUNDS 1
#endif
#ifndef WRITES
#define WRITES 1
#endif

// Further faults, under which the real rules violate a property.
#ifdef PEER_LOSES_DISK
#undef LOSE_DISK
#define LOSE_DISK 1
#endif
#ifdef PEER_IS_DISCARDED
#undef STOP
#define STOP 1
#endif

#define CREATE 1
#define DELETE 2
#define RECOVER 4
#define TEND 8

#define EACH(h) for (h : 0 .. 2)
#define SET(h) (1 << (h))
#define HAS(set, h) (((set) & SET(h)) != 0)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define IS_MAJORITY(set, all) (2 * COUNT((set) & (all)) > COUNT(all))

// A generation is three octal digits: 1 + the host that has recovered it, the founders on their second disk, and the
// founders. So it also gives the configuration and the lineage. 0 is an unknown generation.
#define FOUNDING(founders, disks) ((founders) | ((disks) & (founders)) << 3)
#define RECOVERED(g, h) ((g) | ((h) + 1) << 6)
#define PARENT(g) ((g) >= 64 -> (g) & 63 : 0)
#define VOTERS(g) ((g) >= 64 -> SET(((g) >> 6) - 1) : (g) & 7)
// The founders whose incarnation on these disks is the one that g binds.
#define BOUND(g, disks) ((g) & 7 & ~((g) >> 3 ^ (disks)))

#define UNKNOWN 0
#define REPLICA 1
#define LEFT 2
#define DELETED 3

// What a host knows of the name, and also its answer: `GroupReport`.
typedef Report {
    unsigned knowledge : 2;
    unsigned generation : 8;  // of the replica, or the one that the tombstone names
    unsigned last : 2;        // 0 without acknowledged data
    unsigned met : 3;
    bit isStopped;
    bit hasEnded;
    byte promised;            // a ballot is 64 * round + founding
    byte accepted
};
Report host[3];
byte secondDisks;

// The generation that host h reports. Rules use this one, and properties use the true one.
#define STATED(report, h) (report.isStopped && HAS(HIDE_GENERATION, h) -> 0 : report.generation)
#define RUNS(h) (host[h].knowledge == REPLICA && !host[h].isStopped)

mtype = { inquiring, promising, accepting, spreading, ending, burying };
typedef Call {
    byte kind;     // 0 between calls
    mtype phase;
    byte home;     // the host that recovers or tends
    byte subject;  // a generation
    byte ballot;   // while inquiring, the highest promise so far
    byte targets;
    byte heard;    // the hosts that have answered; the others are silent
    byte disks;    // those of them that are on their second disk
    Report answer[4]
};
Call call[2];
#define CALL call[c]
#define ANSWER(h) call[c].answer[h]

// History, which only the properties read.
byte firstFounding;
byte voted;            // a set of founding incarnations
byte deletions[32];    // the set of generations that an operator has deleted
byte heardBy[3];       // the hosts that have answered each host's recovery
#define INCARNATION(g, h) SET(h + 3 * HAS((g) >> 3, h))
#define WAS_DELETED(g) HAS(deletions[(g) / 8], (g) % 8)
#define NOTE_DELETION(g) deletions[(g) / 8] = deletions[(g) / 8] | SET((g) % 8)

mtype = { ErasedOnlyIfDeleted, FoundedOnce, RecoveryTakesLongest, VoterNeverStartsEmpty, RecoveredOnce };
mtype violated;

#ifdef ONLY
#define IS_CHECKED(property) (property == ONLY)
#else
#define IS_CHECKED(property) true
#endif

#define require(property, holds) \
    violated = (violated == 0 && IS_CHECKED(property) && !(holds) -> property : violated)

// Scratch values within one step.
hidden byte i, j, living, tombstones, verdict, strongest, source, chosen, highest, hosts, isRefused;

// Macros stand for inlines where Spin 6.5 cannot parse the arguments.
#define clear(report) \
    report.knowledge = UNKNOWN; report.generation = 0; report.last = 0; report.met = 0; \
    report.isStopped = false; report.hasEnded = false; report.promised = 0; report.accepted = 0

inline enter(next) {
    for (i : 0 .. 3) { clear(ANSWER(i)) };
    CALL.heard = 0; CALL.disks = 0; CALL.phase = next
}

inline endCall() {
    enter(0);
    CALL.kind = 0; CALL.home = 0; CALL.subject = 0; CALL.ballot = 0; CALL.targets = 0
}
