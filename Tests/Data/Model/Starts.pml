// Elections among members that have forgotten something: bootstrapped a second time, or started on an old copy.
// docs/internals/safety/incarnations.md explains the rules. A search defines NODES, TERMS and ENTRIES, and which members may
// be BOOTSTRAPPED_AGAIN or ROLLED_BACK. Node 0 does neither.
//
// The members never change, and none is bound to its incarnation. The logs leave out the first configuration. Steps are as
// in Raft.pml. An old copy keeps its term, so the model leaves out forgotten votes.

#ifndef BOOTSTRAPPED_AGAIN
#define BOOTSTRAPPED_AGAIN 0
#endif
#ifndef ROLLED_BACK
#define ROLLED_BACK 0
#endif

#define SET(n) (1 << (n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define EVERYBODY (SET(NODES) - 1)
#define EACH(n) for (n : 0 .. NODES - 1)
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4))
#define IS_MAJORITY(set) (COUNT(set) > NODES / 2)

mtype = { CommittedEntriesStay, OldCopiesLose, KnownCommitsStay };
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

typedef Node {
    byte log[ENTRIES + 1];  // The term of each entry. Index 0 is always empty.
    byte lastIndex;
    byte currentTerm;
    byte leads;
    byte hasVoted;
    byte commitIndex;
    byte met;  // The members whose first incarnation this one has recorded.
    byte learned;  // The id of the entry that node 0 has named as committed after this node's start.
    byte hasStopped
}
Node node[NODES];

byte highestTerm;
byte committed[ENTRIES + 1];
byte committedCount;
byte replaced;  // The members that run as their second incarnation.
byte hasRolledBack;
byte answeredIndex;  // What node 0 knew to be committed when it answered the old copies.
byte choice;
hidden byte i, common, holders, willing;

#define ID(n, index) (node[n].log[index] * 16 + (index))
#define LAST_ID(n) ID(n, node[n].lastIndex)
#define ADMITS(a, b) (HAS(replaced, a) || !HAS(replaced, b) || !HAS(node[a].met, b))
#define CONNECTS(a, b) (b < NODES && ADMITS(a, b) && ADMITS(b, a) && !node[a].hasStopped && !node[b].hasStopped)
#define IS_FIRST_ELECTION(candidate) (node[candidate].lastIndex == 0 && !node[candidate].hasVoted)

#ifdef VOTES_BEFORE_MEETING
#define HAS_MET_ALL(n) true
#else
#define HAS_MET_ALL(n) ((node[n].met | replaced | SET(n)) == EVERYBODY)
#endif
#ifdef MAJORITY_FOUNDS
#define MAY_BEGIN(preVotes) IS_MAJORITY(preVotes)
#else
#define MAY_BEGIN(preVotes) (preVotes == EVERYBODY)
#endif
#ifdef VOTES_WITHOUT_ASKING
#define HAS_LEARNED_ENTRY(candidate, n) true
#else
#define HAS_LEARNED_ENTRY(candidate, n) (LAST_ID(candidate) >= node[n].learned)
#endif
#define GRANTS(n, candidate) \
    (CONNECTS(candidate, n) && LAST_ID(n) <= LAST_ID(candidate) && HAS_LEARNED_ENTRY(candidate, n) \
     && (!IS_FIRST_ELECTION(candidate) || HAS_MET_ALL(n)))

#define choosePeer(can) \
    if \
    :: can(me, 0) -> choice = 0 \
    :: can(me, 1) -> choice = 1 \
    :: can(me, 2) -> choice = 2 \
    :: can(me, 3) -> choice = 3 \
    :: can(me, 4) -> choice = 4 \
    fi
#define CAN_MEET(a, b) (a < b && CONNECTS(a, b) && !HAS(node[a].met | replaced, b) && !HAS(replaced, a))
#define CAN_SEND(l, n) (n != l && node[l].leads && CONNECTS(l, n) && node[n].currentTerm <= node[l].currentTerm)
#define IS_SPARE(n) (n != me && HAS(choice, n) && IS_MAJORITY((choice & ~SET(n))))

inline meet(a, b) {
    node[a].met = node[a].met | (SET(b) & ~replaced & ~SET(a));
    node[b].met = node[b].met | (SET(a) & ~replaced & ~SET(b))
}

inline truncate(n, index) {
    do
    :: node[n].lastIndex > index -> node[n].log[node[n].lastIndex] = 0; node[n].lastIndex--
    :: else -> break
    od;
    skip
}

inline append(l) {
    node[l].lastIndex++;
    node[l].log[node[l].lastIndex] = node[l].currentTerm;
    printf("node %d appends entry %d\n", l, node[l].lastIndex)
}

// The pre-vote of a first election has passed. The candidate has voted for itself, and may lose or win.
inline begin(candidate) {
    printf("node %d begins the first election with %d pre-votes\n", candidate, COUNT(willing));
    reachedIf(true, firstElection);
    node[candidate].hasVoted = true;
    EACH(i) {
        if
        :: HAS(willing, i) -> meet(candidate, i)
        :: else
        fi
    };
    skip
}

inline win(l) {
    highestTerm++;
    printf("node %d wins term %d with %d votes\n", l, highestTerm, COUNT(choice));
    reachedIf(replaced != 0 && highestTerm > 1, survivorElected);
    reachedIf(hasRolledBack && answeredIndex > 0, electedAfterAnswer);
    EACH(i) {
        if
        :: HAS(choice, i) -> node[i].leads = false; node[i].hasVoted = true; node[i].currentTerm = highestTerm; meet(l, i)
        :: else
        fi
    };
    require(CommittedEntriesStay, hasRolledBack || node[l].log[committedCount] == committed[committedCount]);
    require(OldCopiesLose, node[l].log[answeredIndex] == committed[answeredIndex]);
    node[l].leads = true;
    if
    :: node[l].lastIndex < ENTRIES -> append(l)
    :: else
    fi
}

inline commit(l) {
    holders = 0;
    EACH(i) {
        holders = holders | (node[i].log[node[l].lastIndex] == node[l].currentTerm && node[i].currentTerm == node[l].currentTerm
            -> SET(i) : 0)
    };
    if
    :: IS_MAJORITY(holders) && node[l].commitIndex < node[l].lastIndex ->
        node[l].commitIndex = node[l].lastIndex;
        printf("node %d commits entry %d\n", l, node[l].commitIndex);
        if
        :: !hasRolledBack && node[l].lastIndex > committedCount ->
            for (i : 1 .. node[l].lastIndex) { committed[i] = node[l].log[i] };
            committedCount = node[l].lastIndex
        :: else
        fi
    :: else
    fi
}

#ifdef GIVES_UP_COMMITS
#define IS_CONTRADICTED(l, n) false
#else
#define IS_CONTRADICTED(l, n) (common < MIN(node[l].lastIndex, node[n].commitIndex))
#endif

inline sendEntry(l, n) {
    meet(l, n);
    node[n].leads = false;
    node[n].currentTerm = node[l].currentTerm;
    common = MIN(node[l].lastIndex, node[n].lastIndex);
    do
    :: node[n].log[common] != node[l].log[common] -> common--
    :: else -> break
    od;
    if
    :: IS_CONTRADICTED(l, n) ->
        printf("node %d stops\n", n);
        require(CommittedEntriesStay, hasRolledBack);
        reachedIf(true, stoppedWithData);
        node[n].hasStopped = true
    :: else ->
        if
        :: common < node[l].lastIndex ->
            require(KnownCommitsStay, common >= node[n].commitIndex);
            truncate(n, common);
            common++;
            node[n].lastIndex = common;
            node[n].log[common] = node[l].log[common];
            printf("node %d stores entry %d of node %d\n", n, common, l)
        :: else
        fi;
        common = MIN(common, node[l].commitIndex);
        node[n].commitIndex = (ROLLED_BACK != 0 && common > node[n].commitIndex -> common : node[n].commitIndex);
        commit(l)
    fi
}

inline forget(n, index) {
    truncate(n, index);
    node[n].leads = false;
    node[n].commitIndex = 0
}

// All of ROLLED_BACK go back to the entry in `choice`. Node 0 answers them after their start, or is silent.
inline rollBack(isAnswered) {
    printf("the old copies start with %d entries, and node 0 answers: %d\n", choice, isAnswered);
    hasRolledBack = true;
    answeredIndex = (isAnswered -> node[0].commitIndex : 0);
    EACH(i) {
        if
        :: HAS(ROLLED_BACK, i) -> forget(i, choice); node[i].learned = ID(0, answeredIndex)
        :: else
        fi
    };
    skip
}

proctype member(byte me) {
end:
    do
    :: atomic {
        if
        :: highestTerm < TERMS ->
            d_step {
                willing = 0;
                EACH(i) { willing = willing | (GRANTS(i, me) -> SET(i) : 0) };
                choice = (!IS_FIRST_ELECTION(me) && HAS(willing, me) && IS_MAJORITY(willing) -> willing : 0);
                if
                :: IS_FIRST_ELECTION(me) && HAS(willing, me) && MAY_BEGIN(willing) -> begin(me)
                :: else
                fi
            };
            do
            :: IS_SPARE(0) -> choice = choice & ~SET(0)
            :: IS_SPARE(1) -> choice = choice & ~SET(1)
            :: IS_SPARE(2) -> choice = choice & ~SET(2)
            :: IS_SPARE(3) -> choice = choice & ~SET(3)
            :: IS_SPARE(4) -> choice = choice & ~SET(4)
            :: else -> break
            od;
            if
            :: choice != 0 -> d_step { win(me) }
            :: else
            fi
        :: choosePeer(CAN_MEET); d_step { meet(me, choice) }
        :: choosePeer(CAN_SEND); d_step { sendEntry(me, choice) }
        :: d_step { node[me].leads && node[me].lastIndex < ENTRIES -> append(me) }
        :: d_step {
            HAS(BOOTSTRAPPED_AGAIN & ~replaced, me) ->
            printf("node %d loses its disk, and is bootstrapped again\n", me);
            forget(me, 0);
            node[me].currentTerm = 0;
            node[me].met = 0;
            node[me].hasVoted = false;
            replaced = replaced | SET(me)
        }
        :: ROLLED_BACK != 0 && me == 0 && !hasRolledBack && committedCount > 1 ->
            select(choice : 1 .. committedCount - 1);
            if
            :: d_step { rollBack(true) }
            :: d_step { rollBack(false) }
            fi
        fi;
        d_step {
            choice = 0;
            if
            :: violated != 0 -> printf("violated: "); printm(violated); printf("\n"); assert(false)
            :: else
            fi
        }
    }
    od
}

init {
    atomic {
        do
        :: choice < NODES -> run member(choice); choice++
        :: else -> break
        od;
        choice = 0
    }
}
