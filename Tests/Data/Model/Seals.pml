// Seals, closed members, stops of writes and acceptance. docs/internals/safety/seals.md explains the rules.
//
// Raft is taken for granted: there is one log, with a committed part and the leader's tail, and any member with data may be
// elected. Each command gives one bit, which is its reply and its part of the state. Sets of entries are bit masks.
//
// A search defines NODES (those with data) and ENTRIES, and how many of each event may happen. With three nodes, or two and a
// WITNESS, a commit needs two copies. The program gives a random bit, unless a search defines one of these:
//   CORRECT     it always gives 0
//   CORRECTED   a restart may bring a build that always gives 0
//   CHANGED     the first build gives 0, and a restart may bring one that gives 1, or take that back
// With MESSAGES a command has no reply, and its bit says whether it sends a message.
//
// Left out: learners, changes of members, traps, full disks and the rise to cluster version 8. The leader's knowledge of its
// peers is never stale. Digests and the check at a start only close members, so a VERDICT closes any member for no reason.

#ifndef COMMANDS
#define COMMANDS 1
#endif
#ifndef ELECTIONS
#define ELECTIONS 0
#endif
#ifndef KILLS
#define KILLS 0
#endif
// Those that neither a repair nor a stop has asked for.
#ifndef SNAPSHOTS
#define SNAPSHOTS 0
#endif
#ifndef ABSENCES
#define ABSENCES 0
#endif
#ifndef VERDICTS
#define VERDICTS 0
#endif
#ifndef ACCEPTANCES
#define ACCEPTANCES 0
#endif
// The members that keep their state in files of their own. Unlike real ones, they remember a stop.
#ifdef OWN_FILES
#define HAS_FILES(n) (n < 2)
#else
#define HAS_FILES(n) false
#endif

#define NOBODY NODES
#define SEVERAL_BUILDS 2
#define BIT(index) (1 << (index))
#define THROUGH(index) (BIT((index) + 1) - 1)
#define BETWEEN(after, last) (THROUGH(last) & ~THROUGH(after))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define EACH(n) for (n : 0 .. NODES - 1)
#if NODES == 2
#define COUNT(holds) (holds(0) + holds(1))
#else
#define COUNT(holds) (holds(0) + holds(1) + holds(2))
#endif

mtype = {
    SealedRepliesStay, SealsAgree, AcceptedStateWins, AcceptedStateIsCopied, CorrectProgramsRun, AllIsSealed, FewCopiesStop,
    StopSavesState, StopEnds, LogContinuesSnapshot, EarlierBuildMatches
};
mtype violated;
#ifdef ONLY
#define require(property, holds) violated = (property == ONLY && !(holds) -> property : violated)
#else
#define require(property, holds) violated = (!(holds) -> property : violated)
#endif

#define reachedIf(condition, mark) \
    if \
    :: condition -> c_code { static int isSeen; if (!isSeen) puts("reached " #mark); isSeen = 1; } \
    :: else \
    fi

#define OPENING 0
#define COMMAND 1
#define SEAL 2
#define STOP 3
#define ACCEPTANCE 4
#define RESUME 5

typedef Entry {
    unsigned kind : 3;
    unsigned after : 3;  // This and the next three: of a seal.
    unsigned through : 3;
    unsigned parts : 8;
    unsigned bits : 8;
    unsigned earlierBuild : 2;  // Of a stop.
    // What a replica knows once it has applied this entry.
    unsigned stop : 3;
    unsigned copyThrough : 3;
    unsigned sealedThrough : 3
}
Entry entry[ENTRIES + 1];

// A state with its `SealLedger`.
typedef Replica {
    unsigned index : 3;
    unsigned bits : 8;
    unsigned parts : 8;
    unsigned knownAfter : 3
}
Replica state[NODES];
Replica snapshot[NODES];
Replica earlier[NODES];  // The snapshot before a provisional one.

typedef Node {
    unsigned purged : 3;
    unsigned acceptedThrough : 3;
    unsigned isClosed : 1;
    unsigned isRecorded : 1;  // The file `outvoted`.
    unsigned isProvisional : 1;  // This process has made the newest snapshot, which awaits its seal.
    unsigned build : 1
}
Node node[NODES];

byte lastIndex, commitIndex;
byte leader, openingIndex, madeThrough, acceptanceIndex;
byte absent = NOBODY;
byte commandCount, electionCount, killCount, snapshotCount, absenceCount, verdictCount, acceptanceCount;
byte lastAcceptance, acceptedBits;
hidden byte i, j, range;

#define IS_PRESENT(n) (n != absent)
#define IS_OPEN(n) (IS_PRESENT(n) && !node[n].isClosed)
#define IS_CLOSED(n) (IS_PRESENT(n) && node[n].isClosed)
#define KNOWN(n) entry[state[n].index]
#define LEADS_OPEN (leader != NOBODY && !node[leader].isClosed)
#define HAS_ROOM (lastIndex < ENTRIES)

inline copy(target, source) {
    target.index = source.index;
    target.bits = source.bits;
    target.parts = source.parts;
    target.knownAfter = source.knownAfter
}

// MARK: The log

inline append(newKind) {
    lastIndex++;
    entry[lastIndex].kind = newKind;
    entry[lastIndex].stop = (newKind == STOP || newKind == ACCEPTANCE -> lastIndex : (newKind == RESUME -> 0 : entry[lastIndex - 1].stop));
    entry[lastIndex].copyThrough = (entry[lastIndex].stop == 0 -> 0 : (newKind >= SEAL -> lastIndex : entry[lastIndex - 1].copyThrough));
    entry[lastIndex].sealedThrough = entry[lastIndex - 1].sealedThrough
}

inline dropTail() {
    do
    :: lastIndex > commitIndex ->
        entry[lastIndex].kind = 0;
        entry[lastIndex].after = 0;
        entry[lastIndex].through = 0;
        entry[lastIndex].parts = 0;
        entry[lastIndex].bits = 0;
        entry[lastIndex].earlierBuild = 0;
        entry[lastIndex].stop = 0;
        entry[lastIndex].copyThrough = 0;
        entry[lastIndex].sealedThrough = 0;
        lastIndex--
    :: else -> break
    od;
    skip
}

inline commit() {
    printf("entries through %d are committed\n", lastIndex);
    for (i : commitIndex + 1 .. lastIndex) {
        lastAcceptance = (entry[i].kind == ACCEPTANCE -> i : lastAcceptance);
        for (j : lastAcceptance + 1 .. i - 1) {
            require(SealsAgree, ((entry[i].bits ^ entry[j].bits) & entry[i].parts & entry[j].parts) == 0)
        }
    };
    commitIndex = lastIndex;
    if
    :: acceptanceIndex != 0 ->
        printf("node %d opens with its own state\n", leader);
        node[leader].acceptedThrough = acceptanceIndex;
        node[leader].isClosed = false;
        node[leader].isRecorded = false;
        acceptanceIndex = 0
    :: else
    fi
}

inline endTerm() {
    leader = NOBODY;
    openingIndex = 0;
    madeThrough = 0;
    acceptanceIndex = 0
}

inline elect(n) {
    endTerm();
    electionCount++;
    leader = n;
    append(OPENING);
    openingIndex = lastIndex;
    printf("node %d leads from entry %d\n", n, lastIndex);
    reachedIf(node[n].isClosed, closedLeader)
}

// MARK: Applying

inline forgetEarlier(n) {
    node[n].isProvisional = false;
    earlier[n].index = 0;
    earlier[n].bits = 0;
    earlier[n].parts = 0;
    earlier[n].knownAfter = 0
}

#define IS_SNAPSHOT_SEALED(n) ((state[n].parts & THROUGH(snapshot[n].index)) == 0)

inline settleSnapshot(n) {
    if
    :: IS_SNAPSHOT_SEALED(n) -> forgetEarlier(n)
    :: else
    fi
}

inline close(n) {
    printf("node %d closes\n", n);
    node[n].isClosed = true;
    node[n].isRecorded = node[n].isRecorded || HAS_FILES(n);
#ifdef CORRECT
    require(CorrectProgramsRun, false);
#endif
#if !defined(KEEPS_FAILED_SNAPSHOT)
    if
    :: node[n].isProvisional -> reachedIf(true, snapshotDiscarded); copy(snapshot[n], earlier[n])
    :: else
    fi;
#endif
    forgetEarlier(n)
}

#ifdef MESSAGES
#define SHOWS(result) (result)
#else
#define SHOWS(result) 1
#endif
#ifdef NEVER_ABSTAINS
#define CAN_TELL(n, seal) true
#else
#define CAN_TELL(n, seal) (state[n].knownAfter <= seal.through && (seal.parts & THROUGH(state[n].knownAfter)) == 0)
#endif
#define DIFFERS(n, seal) (range != seal.parts || (state[n].bits & range) != seal.bits)
#ifdef IGNORES_ACCEPTANCE
#define CLOSES_AT(kind) false
#else
#define CLOSES_AT(kind) (kind == ACCEPTANCE)
#endif

inline apply(n, result) {
    state[n].index++;
    i = state[n].index;
    printf("node %d applies entry %d\n", n, i);
    if
    :: entry[i].kind == COMMAND ->
        printf("  with the result %d\n", result);
        state[n].bits = state[n].bits | (result << i);
        state[n].parts = state[n].parts | (SHOWS(result) << i)
    :: entry[i].kind == SEAL ->
        range = state[n].parts & BETWEEN(entry[i].after, entry[i].through);
        reachedIf(!CAN_TELL(n, entry[i]), abstained);
        if
        :: i > node[n].acceptedThrough && CAN_TELL(n, entry[i]) && DIFFERS(n, entry[i]) -> close(n)
        :: else
        fi;
        state[n].parts = state[n].parts & ~THROUGH(entry[i].through);
        state[n].knownAfter = MAX(state[n].knownAfter, entry[i].through);
        settleSnapshot(n)
    :: CLOSES_AT(entry[i].kind) && i > node[n].acceptedThrough -> close(n)
    :: else
    fi;
    if
    :: i == node[n].acceptedThrough ->
        acceptedBits = (i == lastAcceptance -> state[n].bits : acceptedBits);
        node[n].acceptedThrough = 0
    :: else
    fi
}

#define CAN_APPLY(n) (IS_OPEN(n) && state[n].index < commitIndex)
#if defined(CORRECT)
#define MAY_GIVE(n, result) (result == 0)
#elif defined(CORRECTED)
#define MAY_GIVE(n, result) (result == 0 || node[n].build == 0)
#elif defined(CHANGED)
#define MAY_GIVE(n, result) (result == node[n].build)
#else
#define MAY_GIVE(n, result) true
#endif
#define IS_AT_COMMAND(n) (entry[state[n].index + 1].kind == COMMAND)

// MARK: Snapshots

inline save(n) {
    copy(earlier[n], snapshot[n]);
    node[n].isProvisional = true;
    copy(snapshot[n], state[n]);
#ifdef SNAPSHOTS_LACK_LEDGER
    snapshot[n].parts = 0;
    snapshot[n].knownAfter = state[n].index;
#elif !defined(MESSAGES) || defined(OMITS_EMPTY_LEDGER)
    snapshot[n].knownAfter = (snapshot[n].parts == 0 && KNOWN(n).stop == 0 -> state[n].index : state[n].knownAfter);
#endif
    printf("node %d makes a snapshot of entry %d\n", n, state[n].index);
    settleSnapshot(n)
}

inline install(n) {
    printf("node %d restores the leader's snapshot of entry %d\n", n, snapshot[leader].index);
    reachedIf(snapshot[leader].parts != 0, unsealedSnapshotSent);
    copy(snapshot[n], snapshot[leader]);
    copy(state[n], snapshot[leader]);
    forgetEarlier(n);
    node[n].acceptedThrough = 0;
    node[n].isClosed = false;
    node[n].isRecorded = false
}

#ifdef CLOSED_MEMBER_SAVES
#define MAY_SAVE(n) (IS_PRESENT(n) && state[n].index > snapshot[n].index)
#else
#define MAY_SAVE(n) (IS_OPEN(n) && state[n].index > snapshot[n].index)
#endif
#ifdef NO_SNAPSHOT_IN_STOP
#define MUST_SAVE(n) false
#else
#define MUST_SAVE(n) (IS_OPEN(n) && KNOWN(n).copyThrough > snapshot[n].index && state[n].parts == 0)
#endif
#ifdef PURGES_BEFORE_SEAL
#define CAN_PURGE(n) (IS_OPEN(n) && node[n].purged < snapshot[n].index)
#else
#define CAN_PURGE(n) (IS_OPEN(n) && node[n].purged < snapshot[n].index && IS_SNAPSHOT_SEALED(n))
#endif
#ifdef CLOSED_LEADER_SENDS
#define SENDS_STATE (leader != NOBODY)
#else
#define SENDS_STATE LEADS_OPEN
#endif
#define CAN_REPAIR(n) \
    (n != leader && IS_CLOSED(n) && SENDS_STATE && state[leader].index >= MAX(MAX(state[n].index, snapshot[n].index), 1))
// The log of this member may end before the leader's begins.
#define MAY_LAG(n) \
    (n != leader && IS_OPEN(n) && leader != NOBODY && state[n].index < node[leader].purged)

inline restart(n, newBuild) {
    printf("node %d is killed, and starts with build %d\n", n, newBuild);
    killCount++;
    require(LogContinuesSnapshot, node[n].purged <= snapshot[n].index);
#ifdef CHANGED
    reachedIf(node[n].isClosed && newBuild == 0, wentBack);
    require(EarlierBuildMatches, !node[n].isClosed || newBuild == 1 || snapshot[n].bits == 0);
#endif
    forgetEarlier(n);
    if
    :: leader == n -> endTerm()
    :: else
    fi;
    if
    :: HAS_FILES(n) -> state[n].parts = 0; state[n].knownAfter = state[n].index
    :: else -> copy(state[n], snapshot[n])
    fi;
    node[n].build = newBuild;
    node[n].acceptedThrough = 0;
    node[n].isClosed = node[n].isRecorded
}

// MARK: Seals

#define COVERED MAX(KNOWN(leader).sealedThrough, madeThrough)
#ifdef SEALS_ONLY_OWN_PARTS
#define WANTS_SEAL(n) (n == leader && (state[n].parts & BETWEEN(COVERED, state[leader].index)) != 0)
#else
#define WANTS_SEAL(n) (IS_OPEN(n) && (state[n].parts & BETWEEN(COVERED, state[leader].index)) != 0)
#endif
#ifdef SEALS_BEFORE_OPENING
#define IS_SEAL_DUE (LEADS_OPEN && COUNT(WANTS_SEAL) > 0)
#else
#define IS_SEAL_DUE (LEADS_OPEN && state[leader].index >= openingIndex && COUNT(WANTS_SEAL) > 0)
#endif

inline seal() {
    i = MIN(MAX(COVERED, state[leader].knownAfter), state[leader].index);
    append(SEAL);
    madeThrough = state[leader].index;
    entry[lastIndex].after = i;
    entry[lastIndex].through = madeThrough;
    entry[lastIndex].sealedThrough = madeThrough;
    entry[lastIndex].parts = state[leader].parts & BETWEEN(i, madeThrough);
    entry[lastIndex].bits = state[leader].bits & entry[lastIndex].parts;
    printf("entry %d seals the entries after %d through %d\n", lastIndex, i, madeThrough);
    reachedIf(entry[lastIndex].parts != 0 && (entry[lastIndex].parts & THROUGH(openingIndex)) != 0, successorSealed)
}

// MARK: Stops

// A new leader knows a stop of an earlier term only once it has applied it.
#define HAS_NOTED (entry[lastIndex].stop != entry[MAX(openingIndex, state[leader].index)].stop)
#define IS_STOPPED ((HAS_NOTED -> entry[lastIndex].stop : KNOWN(leader).stop) != 0)
#define REVIEWS (LEADS_OPEN && state[leader].index >= openingIndex && !HAS_NOTED)

// A witness stands in only for a member that is absent.
#ifdef WITNESS
#define USUAL_COPIES (absent == NOBODY -> 2 : 1)
#else
#define USUAL_COPIES 2
#endif
#ifdef WITNESS_MATCHES
#define NEEDED_COPIES 1
#else
#define NEEDED_COPIES USUAL_COPIES
#endif

#define IS_STOP_DUE (REVIEWS && KNOWN(leader).stop == 0 && COUNT(IS_CLOSED) > 0 && COUNT(IS_OPEN) < NEEDED_COPIES)
#define RUNS_OTHER_BUILD(n) (IS_PRESENT(n) && node[n].build != node[leader].build)
#define HAS_COPY(n) (IS_OPEN(n) && state[n].index >= KNOWN(leader).copyThrough)
#define HAS_SAVED_ACCEPTED(n) (snapshot[n].index >= lastAcceptance)
#ifdef RESUMES_BEFORE_COPY
#define IS_COPIED true
#else
#define IS_COPIED (snapshot[leader].index >= KNOWN(leader).copyThrough && COUNT(HAS_COPY) >= NEEDED_COPIES)
#endif
#ifdef ONLY_OPERATORS_RESUME
#define IS_CORRECTED false
#else
#define IS_CORRECTED \
    (entry[KNOWN(leader).stop].earlierBuild != node[leader].build && COUNT(RUNS_OTHER_BUILD) == 0 && COUNT(HAS_COPY) == NODES)
#endif
#define IS_RESUME_DUE \
    (REVIEWS && KNOWN(leader).stop != 0 && (entry[KNOWN(leader).stop].kind == ACCEPTANCE -> IS_COPIED : IS_CORRECTED))

#define CANNOT_TAKE_OVER(n) (!IS_OPEN(n) || MAY_LAG(n))
#define MAY_ACCEPT \
    (leader != NOBODY && node[leader].isClosed && acceptanceIndex == 0 && COUNT(CANNOT_TAKE_OVER) == NODES)

// MARK: Properties

// Outside a stop, a repair may be in its pause.
#define IS_BUSY(n) (CAN_APPLY(n) || MUST_SAVE(n) || (CAN_REPAIR(n) && KNOWN(leader).stop != 0))
// An open leader, and nothing that the rules still have to do. Progress is checked in these states.
#define IS_SETTLED \
    (LEADS_OPEN && commitIndex == lastIndex && COUNT(IS_BUSY) == 0 && !IS_SEAL_DUE && !IS_STOP_DUE && !IS_RESUME_DUE)
#define HAS_UNSEALED(n) (IS_OPEN(n) && state[n].parts != 0)
#define LACKS_SAVED_STATE(n) \
    (IS_PRESENT(n) && (node[n].isClosed || snapshot[n].parts != 0 || snapshot[n].index < entry[lastIndex].sealedThrough))
#define RUNS_CORRECTED(n) (IS_PRESENT(n) && node[n].build == 1)

inline check() {
    EACH(i) {
        if
        :: !node[i].isClosed && state[i].index >= lastAcceptance ->
            require(AcceptedStateWins, (state[i].bits & THROUGH(lastAcceptance)) == acceptedBits);
            for (j : lastAcceptance + 1 .. state[i].index) {
                require(SealedRepliesStay, (state[i].bits & entry[j].parts) == entry[j].bits)
            }
        :: else
        fi
    };
    if
    :: IS_SETTLED ->
        j = entry[lastIndex].stop;
        require(AllIsSealed, COUNT(HAS_UNSEALED) == 0);
        require(FewCopiesStop, j != 0 || COUNT(IS_OPEN) >= USUAL_COPIES);
        require(StopSavesState, j == 0 || COUNT(LACKS_SAVED_STATE) == 0);
        require(StopEnds, j == 0 || (entry[j].kind == STOP && (entry[j].earlierBuild == 1 || COUNT(RUNS_CORRECTED) < NODES)));
        reachedIf(j != 0, stopSettled)
    :: else
    fi;
    if
    :: violated != 0 -> printf("violated: "); printm(violated); printf("\n"); assert(false)
    :: else
    fi
}

// MARK: Steps

#define MAY_ELECT(n) (IS_PRESENT(n) && leader != n && electionCount < ELECTIONS)
#if defined(CORRECTED) || defined(CHANGED)
#define MAY_UPDATE true
#else
#define MAY_UPDATE false
#endif

proctype member(byte me) {
end:
    do
    :: atomic {
        if
        :: d_step { CAN_APPLY(me) && (!IS_AT_COMMAND(me) || MAY_GIVE(me, 0)) -> apply(me, 0) }
        :: d_step { CAN_APPLY(me) && IS_AT_COMMAND(me) && MAY_GIVE(me, 1) -> apply(me, 1) }
        :: d_step { MUST_SAVE(me) -> save(me) }
        :: d_step { MAY_SAVE(me) && snapshotCount < SNAPSHOTS -> snapshotCount++; save(me) }
#ifdef PURGES
        :: d_step { CAN_PURGE(me) -> node[me].purged = snapshot[me].index; printf("node %d purges its log\n", me) }
        :: d_step { MAY_LAG(me) && (LEADS_OPEN || acceptanceIndex != 0) -> reachedIf(true, laggardRestored); install(me) }
#endif
        :: d_step { CAN_REPAIR(me) -> reachedIf(true, repaired); save(leader); install(me) }
        :: d_step { killCount < KILLS && IS_PRESENT(me) -> restart(me, node[me].build) }
        :: d_step { killCount < KILLS && IS_PRESENT(me) && MAY_UPDATE -> restart(me, 1 - node[me].build) }
        :: d_step { MAY_ELECT(me) && HAS_ROOM -> elect(me) }
        :: d_step { MAY_ELECT(me) && commitIndex < lastIndex -> printf("the tail is lost\n"); dropTail(); elect(me) }
        :: d_step {
            absenceCount < ABSENCES && absent == NOBODY ->
            printf("node %d is cut off\n", me);
            absenceCount++;
            absent = me;
            if
            :: leader == me -> endTerm()
            :: else
            fi
        }
        :: d_step { absent == me -> printf("node %d returns\n", me); absent = NOBODY }
        :: d_step { verdictCount < VERDICTS && IS_OPEN(me) -> verdictCount++; close(me); node[me].isRecorded = true }
        fi;
        d_step { check() }
    }
    od
}

proctype leading() {
end:
    do
    :: atomic {
        if
        :: d_step { leader != NOBODY && commitIndex < lastIndex -> commit() }
        :: d_step {
            LEADS_OPEN && !IS_STOPPED && commandCount < COMMANDS && HAS_ROOM ->
            commandCount++;
            append(COMMAND);
            printf("entry %d is a command\n", lastIndex)
        }
        :: d_step { IS_SEAL_DUE && HAS_ROOM -> seal() }
        :: d_step {
            IS_STOP_DUE && HAS_ROOM ->
            append(STOP);
            entry[lastIndex].earlierBuild = (COUNT(RUNS_OTHER_BUILD) == 0 -> node[leader].build : SEVERAL_BUILDS);
            printf("entry %d stops the writes\n", lastIndex)
        }
        :: d_step {
            IS_RESUME_DUE && HAS_ROOM ->
            i = entry[KNOWN(leader).stop].kind;
            require(AcceptedStateIsCopied, i == STOP || COUNT(HAS_SAVED_ACCEPTED) >= USUAL_COPIES);
            reachedIf(i == STOP, endedByBuild);
            reachedIf(i == ACCEPTANCE, endedByCopy);
            append(RESUME);
            printf("entry %d ends the stop\n", lastIndex)
        }
        :: d_step {
            MAY_ACCEPT && acceptanceCount < ACCEPTANCES && HAS_ROOM ->
            acceptanceCount++;
            append(ACCEPTANCE);
            acceptanceIndex = lastIndex;
            printf("entry %d accepts the state of node %d\n", lastIndex, leader)
        }
        fi;
        d_step { check() }
    }
    od
}

init {
    atomic {
        run leading();
        run member(0);
        run member(1);
#if NODES > 2
        run member(2)
#endif
    }
}
