// Raft with the added rules. A file in Searches/ describes a cluster and includes this one; .ci/checks/model runs them all.
//
// A step is one exchange between nodes, and any enabled step may come next. So a lost message, a partition and a node
// that is down are all steps that are not taken. docs/internals/safety/zones-and-witnesses.md explains the rules.
//
// The model leaves out:
// - Time. An election timeout is one correctly measured step. A voter that stores nothing counts as silent.
// - Messages in flight. An append with its answer is one step, and so is an election. There are no failed elections,
//   pre-votes, duplicates or lost answers. Leaders commit as soon as they may.
// - Unsynced entries of followers, and of leaders in the searches that set SYNCS_LATE to 0.
// - Followers' commit indexes. It assumes the worse case: a node that campaigns knows of no commit, and a node that
//   decides whether to campaign knows of all.
// - Client writes while voters change.
// - Zones: more than two copies, raising the copies, and wrong or changing zones.
// - Witnesses: more than one, or one that the leader does not know to be a witness.
// - Incarnations: a second lost disk, a loss before the first binding, a loss combined with a witness or copies, a
//   directory that returns, history ids, and a follower's check of its leader.
// - Transfers of leadership. They need no step of their own, because any node may win an election at any time.
// - Snapshots, reads by heartbeats, leases, relays, versions, and refusing changes that lose the quorum.

#include "State.pml"
#include "Trace.pml"
#include "Incarnations.pml"
#include "TakingBack.pml"
#include "Copies.pml"
#include "Witness.pml"
#include "Repairs.pml"
#include "Properties.pml"
#include "Reads.pml"

// A leader appends nothing more once the end of its own vote is committed.
#define CAN_APPEND(l) (node[l].leads && node[l].lastIndex < ENTRIES && (VOTES_IN(CURRENT(l), l) || !IS_SETTLED(l)))
#define CAN_REACH(l, n) \
    (n < NODES && n != l && node[l].leads && node[n].currentTerm <= node[l].currentTerm && ACCEPTS_FOLLOWER(l, n))
#define CAN_SEND(l, n) \
    (CAN_REACH(l, n) && node[l].matchIndex[n] < (HAS(WITNESSES, n) -> node[l].lastForWitness : node[l].lastIndex))
#define CAN_ANSWER(l, n) (HAS(VOTERS & WITH_DATA, n) && CAN_REACH(l, n) && (HAS(silent[l], n) || IS_PROBED(l, n)))
#define IS_RETURNING(l, n) HAS(returning[l], n)
#define CAN_FALL_SILENT(l, n) (HAS(MAY_FALL_SILENT & ~silent[l], n) && n != l && node[l].leads)

// Sets `choice` to any node n for which `can(me, n)` holds. Blocks if there is none.
#define choosePeer(can) \
    if \
    :: can(me, 0) -> choice = 0 \
    :: can(me, 1) -> choice = 1 \
    :: can(me, 2) -> choice = 2 \
    :: can(me, 3) -> choice = 3 \
    :: can(me, 4) -> choice = 4 \
    fi

inline truncate(n, index) {
    do
    :: node[n].lastIndex > index -> CURRENT(n) = 0; node[n].lastIndex--
    :: else -> break
    od;
    skip
}

inline stepDown(n) {
    node[n].leads = false;
    node[n].unsyncedCount = 0;
    node[n].commitIndex = 0;
    node[n].changeIndex = 0;
    node[n].lastForWitness = 0;
    silent[n] = 0;
    returning[n] = 0;
    EACH(k) { node[n].matchIndex[k] = 0 };
    skip
}

inline append(l, entry) {
    next = CONFIGURATION(entry) | node[l].currentTerm;
    node[l].lastIndex++;
    CURRENT(l) = next;
    node[l].unsyncedCount = node[l].unsyncedCount + SYNCS_LATE;
    printf("node %d appends entry %d with voters ", l, node[l].lastIndex);
    printVoters(next);
    printf("\n")
}

// Appends the configuration in `next`.
inline appendChange(l) {
    append(l, next);
    node[l].changeIndex = node[l].lastIndex
}

// Sets `willing` to the nodes that may vote for the candidate and whose logs are not ahead of its own (Raft §5.4.1).
inline findWilling(candidate) {
    willing = 0;
    EACH(k) {
        willing = willing | ((LAST_ID(k) <= LAST_ID(candidate) && MAY_VOTE(k) && ACCEPTS_VOTE(candidate, k)) << k)
    };
    skip
}

// The nodes in `choice` elect l. Each takes the new term, and so cannot vote in it again.
inline win(l) {
    highestTerm++;
    newestLeader = l;
    printf("node %d wins term %d with the votes of ", l, highestTerm);
    printSet(choice);
    printf("\n");
    reachedIf(!VOTES_IN(CURRENT(l), l), leaderWithoutVote);
    reachedIf(choice & WITNESSES, witnessVoted);
#ifdef LOSES_DISK
    reachedIf(isDiskLost && HAS(choice, LOSES_DISK), secondIncarnationVoted);
#endif
    EACH(i) {
        if
        :: i == l || HAS(choice, i) -> stepDown(i); node[i].currentTerm = highestTerm
        :: else
        fi
    };
    require(CommittedEntriesStay, node[l].log[committedCount] == committed[committedCount]);
    node[l].leads = true;
    // With a full log it leads without an entry of its own, and so commits nothing.
    node[l].changeIndex = node[l].lastIndex + 1;
    if
    :: node[l].lastIndex < ENTRIES -> append(l, CURRENT(l))
    :: else
    fi
}

// Node n answers leader l, which learns how much of their logs is the same.
inline answer(l, n) {
    stepDown(n);
    node[n].currentTerm = node[l].currentTerm;
    returning[l] = returning[l] | (silent[l] & SET(n));
    silent[l] = silent[l] & ~SET(n);
    common = MIN(node[l].lastIndex, node[n].lastIndex);
    do
    :: node[n].log[common] != node[l].log[common] -> common--
    :: else -> break
    od;
    node[l].matchIndex[n] = common
}

inline sendEntry(l, n) {
    answer(l, n);
    if
    :: common < (HAS(WITNESSES, n) -> node[l].lastForWitness : node[l].lastIndex) ->
        reachedIf(common < node[n].lastIndex, overwritten);
        truncate(n, common);
        node[n].lastIndex++;
        CURRENT(n) = node[l].log[common + 1];
        node[l].matchIndex[n] = common + 1;
        if
        :: HAS(WITNESSES, n) -> noteWitnessed(l, common + 1)
        :: else
        fi
    :: else
    fi;
    printf("node %d acknowledges entry %d to node %d\n", n, node[l].matchIndex[n], l)
}

// Commits as much as the rules allow, and decides what a witness may learn. Follows every step of a leader.
inline advance(l) {
    endStandIns(l);
    findPresent(l);
    node[l].lastForWitness = 0;
    for (i : 1 .. node[l].lastIndex) {
        holders = (DURABLE(l) >= i -> SET(l) : 0);
        EACH(k) { holders = holders | (node[l].matchIndex[k] >= i -> SET(k) : 0) };
        if
        :: WITNESSES != 0 && DURABLE(l) >= i && MAY_END_WITNESS_LOG(l, i) && MAY_TELL_WITNESS(holders, CURRENT(l)) ->
            node[l].lastForWitness = i
        :: else
        fi;
        if
        :: i > node[l].commitIndex && TERM(node[l].log[i]) == node[l].currentTerm && MAY_COMMIT(holders, CURRENT(l)) ->
            printf("node %d commits entry %d\n", l, i);
            node[l].commitIndex = i;
            checkCommit(l, i)
        :: else
        fi
    };
    skip
}

// An outage is over when no leader misses the node, and its disk holds the newest leader's whole log.
inline noteRecoveries(l) {
    holders = 0;
    EACH(k) { holders = holders | silent[k] | returning[k] };
    findDisks(l, node[l].lastIndex);
    if
    :: node[l].currentTerm == highestTerm && TERM(CURRENT(l)) == highestTerm ->
        reachedIf(recovering & disks & ~holders, recovered);
        recovering = recovering & ~(disks & ~holders)
    :: else
    fi
}

#define IS_SPARE(n) (n != me && HAS(choice, n) && IS_QUORUM(choice & ~SET(n), CURRENT(me)))

proctype member(byte me) {
end:
    do
    :: atomic {
        if
        :: highestTerm < TERMS && HAS(WITH_DATA, me) && node[me].lastIndex > 0 ->
            d_step {
                // After a restart a node knows of no commit, and then campaigns most readily.
                findMayCampaign(me, 0);
                findWilling(me);
                choice = (found && IS_QUORUM(willing, CURRENT(me)) -> willing : 0)
            };
            // Any smallest quorum. A further vote would only keep its voter from following an earlier leader.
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
        :: choosePeer(CAN_SEND); d_step { sendEntry(me, choice) }
        :: d_step { WRITES && CAN_APPEND(me) -> append(me, CURRENT(me)) }
        :: d_step {
            node[me].unsyncedCount > 0 ->
            node[me].unsyncedCount--;
            printf("node %d syncs entry %d\n", me, DURABLE(me))
        }
        // A crash that loses nothing needs no step: the node pauses, and then follows or campaigns.
        :: d_step {
            node[me].unsyncedCount > 0 ->
            printf("node %d crashes and restarts with %d entries\n", me, DURABLE(me));
            reachedIf(true, crashed);
            common = DURABLE(me);
            truncate(me, common);
            stepDown(me)
        }
#if WITNESSES != 0
        :: choosePeer(CAN_ANSWER); d_step { answer(me, choice); printf("node %d answers node %d\n", choice, me) }
        :: choosePeer(IS_RETURNING);
            d_step {
                printf("node %d waits for node %d again\n", me, choice);
                returning[me] = returning[me] & ~SET(choice)
            }
        :: choosePeer(CAN_FALL_SILENT);
            d_step {
                printf("node %d has not answered node %d for an election timeout\n", choice, me);
                silent[me] = silent[me] | SET(choice);
                returning[me] = returning[me] & ~SET(choice);
#ifndef VOTER_SETS
                recovering = recovering | (SET(choice) & VOTERS)
#endif
            }
#endif
#if COPIES == 2 && !defined(REJOINS) && !defined(STANDBYS)
        :: d_step { CAN_APPEND(me) && (CURRENT(me) & TWO_COPIES) -> relax(me); appendChange(me) }
        :: d_step {
            CAN_APPEND(me) && IS_SETTLED(me) && NOT_RECORDED(CURRENT(me)) != 0 -> recordZones(me); appendChange(me)
        }
#endif
#ifdef VOTER_SETS
#define OFFER(set) :: CAN_APPEND(me) && IS_SETTLED(me) && MAY_CHANGE_TO(me, set) -> choice = set
        :: if VOTER_SETS fi; d_step { changeVoters(me, choice); appendChange(me) }
        :: d_step { CAN_APPEND(me) && IS_SETTLED(me) && NEW(CURRENT(me)) != 0 -> finishChange(me); appendChange(me) }
        :: d_step { CAN_APPEND(me) && MAY_TAKE_BACK(me) -> takeBack(me); appendChange(me) }
#endif
#ifdef LOSES_DISK
        :: d_step { me == LOSES_DISK && !isDiskLost -> loseDisk() }
#endif
#ifdef READS
        :: d_step { CAN_ASK(me) -> ask(me, node[me].currentTerm, INCARNATION(me)) }
#ifdef LOSES_DISK
        // The first incarnation may only have been cut off. It then still runs, with either release.
        :: d_step { me == LOSES_DISK && isDiskLost && askedTerm == 0 -> ask(me, lostTerm, 1) }
        :: d_step { me == LOSES_DISK && isDiskLost && askedTerm == 0 -> ask(me, lostTerm, 0) }
#endif
#endif
#ifdef REJOINS
        :: d_step { CAN_APPEND(me) && IS_SETTLED(me) && HAS_REJOIN_STEP(me) -> takeRejoinStep(me); appendChange(me) }
#elif defined(LOSES_DISK)
        :: d_step { CAN_APPEND(me) && IS_SETTLED(me) && HAS_RETURN_STEP(me) -> takeReturnStep(me); appendChange(me) }
#endif
        fi;
        d_step {
            if
            :: node[me].leads -> advance(me); noteRecoveries(me)
            :: else
            fi;
            choice = 0
        }
    }
    od
}

// Spin tries the newest process first, so this one sees each state before any member leaves it.
proctype observer() {
end:
    do
    :: d_step {
#ifdef READS
        checkRead();
#else
        checkElections();
#endif
        if
        :: violated != 0 -> describe(); printf("violated: "); printm(violated); printf("\n"); assert(false)
        :: else
        fi
    }
    od
}

// All nodes start with the same committed log. A node of FIRST_LEADERS leads term 1, and all have acknowledged it.
init {
    atomic {
        if
        :: HAS(FIRST_LEADERS, 0) -> choice = 0
        :: HAS(FIRST_LEADERS, 1) -> choice = 1
        :: HAS(FIRST_LEADERS, 2) -> choice = 2
        fi;
        d_step {
            for (i : 1 .. 31) { memberCount[i] = memberCount[i / 2] + i % 2 };
            highestTerm = 1;
            newestLeader = choice;
#ifdef LOSES_DISK
            // The log begins with a configuration in which that node is the only voter, and is not bound yet.
            committed[1] = WITH_VOTERS(1, SET(LOSES_DISK), 0);
            committed[2] = WITH_VOTERS(1, VOTERS, 0) | BINDS_FIRST | (COPIES == 2 -> TWO_COPIES : 0);
            committedCount = 2;
#else
            committed[1] = WITH_VOTERS(1, VOTERS, 0) | (COPIES == 2 -> TWO_COPIES : 0);
            committedCount = 1;
#endif
            EACH(i) {
                for (j : 1 .. committedCount) { node[i].log[j] = committed[j] };
                node[i].lastIndex = committedCount;
                node[i].currentTerm = 1;
                node[choice].matchIndex[i] = (i == choice -> 0 : committedCount)
            };
            printf("node %d leads term 1\n", choice);
            node[choice].leads = true;
            node[choice].commitIndex = committedCount;
            node[choice].changeIndex = committedCount;
            node[choice].lastForWitness = (WITNESSES != 0 -> committedCount : 0);
            choice = 0
        };
        do
        :: choice < NODES -> run member(choice); choice++
        :: else -> break
        od;
        choice = 0;
        run observer()
    }
}
