// The life of one name on three hosts. docs/internals/safety/group-life.md describes the rules and this model.
//
// Each answer, each decision and each effect on another host is a step of its own. A caller may decide with any of the
// answers missing, or give up. Raft is one step, in which a majority votes and commits; any running replica may lead.

#include "GroupState.pml"
#include "Trace.pml"
#include "GroupEnding.pml"
#include "GroupFounding.pml"

#define MAY_CALL(what) (CALL.kind == 0 && ((c == 0 -> (FIRST_CALLS) : (SECOND_CALLS)) & what) != 0)
#define IS_AT(c, h) (call[c].kind >= RECOVER && call[c].home == h)
#define INQUIRES(what) (CALL.kind == what && CALL.phase == inquiring)
#define CLAIMS (CALL.phase == promising || CALL.phase == accepting)
#define ARE_PEERS(h, k) (RUNS(h) && RUNS(k) && host[h].generation == host[k].generation)
#define ARE_QUORUM(h, k) (ARE_PEERS(h, k) && IS_MAJORITY(SET(h) | SET(k), VOTERS(host[h].generation)))
// The first violation ends the run.
#define WHEN(guard) (violated == 0 && (guard))

inline beginCall(what) {
    CALL.kind = what; CALL.phase = inquiring;
    if
    :: what >= RECOVER -> CALL.home = h; CALL.subject = host[h].generation; CALL.heard = SET(h)
    :: else
    fi;
    if
    :: what == TEND -> record()
    :: else
    fi
}

// Keeps only what the call reads, so that fewer states differ.
inline record() {
    CALL.heard = CALL.heard | SET(h);
    ANSWER(h).knowledge = host[h].knowledge;
    ANSWER(h).generation = host[h].generation;
    ANSWER(h).isStopped = host[h].isStopped && (CALL.kind == RECOVER || CALL.kind == DELETE || HAS(HIDE_GENERATION, h));
    ANSWER(h).last = (CALL.kind == RECOVER || STATED(host[h], h) == 0 -> host[h].last : 0);
    ANSWER(h).hasEnded = host[h].hasEnded && CALL.kind == CREATE;
    CALL.ballot = (INQUIRES(CREATE) && host[h].promised > CALL.ballot -> host[h].promised : CALL.ballot);
    // Of the claims that cannot be lost, a creation reads only the highest. It is kept in a fourth answer.
    j = (CALL.kind == CREATE && (VOTERS(host[h].accepted % 64) & ~LOSE_DISK) != 0 -> 3 : h);
    if
    :: CALL.kind <= DELETE && host[h].accepted > ANSWER(j).accepted -> ANSWER(j).accepted = host[h].accepted
    :: else
    fi;
    if
    :: CALL.kind == CREATE || CALL.kind == TEND ->
        ANSWER(h).met = host[h].met;
        CALL.disks = CALL.disks | (secondDisks & SET(h))
    :: else
    fi
}

// A recovered replica asks with `supersede`.
inline serveInquiry() {
    printf("host %d answers caller %d\n", h, c);
    record();
    if
#ifdef RECOVERY_IGNORES_RIVAL
#else
    :: CALL.kind == RECOVER && call[1 - c].kind == RECOVER && call[1 - c].home == h -> endCall()
#endif
    :: (CALL.kind == TEND && CALL.subject >= 64 && host[h].knowledge == REPLICA
       && STATED(host[h], h) == PARENT(CALL.subject)) -> leaveTombstone(SUPERSEDED, 0)
    :: else
    fi
}

// `Reconciler.reconcile`, at host h.
inline decideTending() {
    findLiving();
    findEnding(host[h], h);
    if
    :: strongest != 0 -> leaveTombstone(strongest, ANSWER(source).generation); endCall()
    :: strongest == 0 && STATED(host[h], h) == 0 && host[h].last == 0 && IS_DELETED ->
        leaveTombstone(SUPERSEDED, 0); endCall()
    :: else ->
        reachedIf(tombstones != 0 && host[h].last > 0, keptDespiteTombstone);
        findAbsentees(host[h].generation);
        spread()
    fi
}

// An answer that no rule reads needs no step.
#define IS_LIKE_SILENCE \
    (CALL.kind == RECOVER && (host[h].knowledge == UNKNOWN || host[h].knowledge == LEFT) \
     || CALL.kind == DELETE && host[h].knowledge == UNKNOWN && host[h].accepted == 0)
#define IS_UNDISTURBED (CALL.home == h && host[h].knowledge == REPLICA && host[h].generation == CALL.subject)

// The steps of caller c that involve host h. Those that involve no host belong to h = 0.
proctype caller(byte c, h) {
end:
    do
    :: d_step { WHEN(h == 0 && MAY_CALL(CREATE)) -> printf("caller %d creates\n", c); beginCall(CREATE) }
    :: d_step { WHEN(h == 0 && MAY_CALL(DELETE)) -> printf("caller %d deletes\n", c); beginCall(DELETE) }
    :: d_step { WHEN(MAY_CALL(RECOVER) && host[h].knowledge == REPLICA && VOTERS(host[h].generation) != SET(h)) ->
        printf("caller %d recovers at host %d\n", c, h); beginCall(RECOVER) }
    :: d_step { WHEN(MAY_CALL(TEND) && host[h].knowledge == REPLICA) ->
        printf("caller %d tends at host %d\n", c, h); beginCall(TEND) }
    :: d_step { WHEN(CALL.phase == inquiring && !HAS(CALL.heard, h) && !IS_LIKE_SILENCE) -> serveInquiry() }

    :: d_step { WHEN(h == 0 && INQUIRES(CREATE)) -> decideCreation() }
    :: d_step { WHEN(CLAIMS && !HAS(CALL.heard, h) && GRANTS) -> grant(); record() }
    :: d_step { WHEN(CLAIMS && !HAS(CALL.heard, h) && GRANTS) -> grant(); printf("  its answer is lost\n") }
    :: d_step { WHEN(h == 0 && CLAIMS && HAS_QUORUM) -> finishPhase() }
    :: d_step { WHEN(CALL.phase == spreading && HAS(CALL.targets, h)) -> found() }

    :: d_step { WHEN(h == 0 && INQUIRES(DELETE)) -> decideDeletion(true) }
    :: d_step { WHEN(INQUIRES(DELETE) && ANSWER(h).knowledge == REPLICA) -> decideDeletion(false) }
    :: d_step { WHEN(CALL.phase == ending && HAS(CALL.targets, h) && (ARE_QUORUM(h, 0) || ARE_QUORUM(h, 1) || ARE_QUORUM(h, 2))) ->
        commitEnd() }
    // The caller has asked again who knows the name. A host may have forgotten it after its answer.
    :: d_step { WHEN(CALL.phase == burying && host[h].knowledge != DELETED
            && (host[h].knowledge != UNKNOWN || host[h].accepted != 0 || HAS(secondDisks | RESTORE, h))) -> bury() }

    :: d_step { WHEN(INQUIRES(RECOVER) && IS_UNDISTURBED) -> decideRecovery() }
    :: d_step { WHEN(INQUIRES(TEND) && IS_UNDISTURBED) -> decideTending() }
    :: d_step { WHEN(h == 0 && CALL.kind != 0) -> endCall() }
    od
}

// Host h leads with the vote of host k, which takes its log.
inline replicate() {
    host[k].last = host[h].last;
    host[k].hasEnded = host[k].hasEnded || host[h].hasEnded;
    printf("hosts %d and %d vote, and hold entry %d\n", h, k, host[h].last);
#if (FIRST_CALLS | SECOND_CALLS) & (CREATE | TEND)
    voted = voted | INCARNATION(host[h].generation, h) | INCARNATION(host[h].generation, k);
#endif
    // Without old copies, an incarnation that was met never answers that the name is unknown.
    host[h].met = host[h].met | (SET(k) & RESTORE & ~SET(h));
    host[k].met = host[k].met | (SET(h) & RESTORE & ~SET(k))
}

proctype link(byte h, k) {
end:
    do
    :: d_step { WHEN(ARE_QUORUM(h, k) && host[h].last >= host[k].last && host[h].last < WRITES) ->
        host[h].last++; replicate() }
    :: d_step { WHEN(ARE_PEERS(h, k) && host[h].last >= host[k].last
            && (host[h].last > host[k].last || host[h].hasEnded > host[k].hasEnded)) -> replicate() }
    od
}

// A restart ends the calls of that host.
#define MAY_RESTART (!IS_AT(0, h) && !IS_AT(1, h))

#ifdef RESTORED_DURING_CALL
#define MAY_RESTORE MAY_RESTART
#else
#define MAY_RESTORE (call[0].kind == 0 && call[1].kind == 0)
#endif

proctype machine(byte h) {
end:
    do
    :: d_step { WHEN(host[h].hasEnded) -> leaveTombstone(SURELY_DELETED, 0) }
    :: d_step { WHEN(HAS(STOP, h) && RUNS(h)) -> printf("the replica on host %d stops\n", h); host[h].isStopped = true }
    :: d_step { WHEN(host[h].isStopped && MAY_RESTART) -> printf("host %d restarts\n", h); host[h].isStopped = false }
    :: d_step { WHEN(host[h].isStopped) ->
        printf("an operator discards the replica on host %d\n", h); leaveTombstone(SUPERSEDED, 0) }
    :: d_step { WHEN(HAS(LOSE_DISK & ~secondDisks, h) && MAY_RESTART) ->
        printf("host %d loses its disk\n", h); clear(host[h]); secondDisks = secondDisks | SET(h) }
    :: d_step { WHEN(HAS(RESTORE, h) && host[h].knowledge != UNKNOWN && MAY_RESTORE) ->
        printf("host %d starts from an old copy, unnoticed\n", h); clear(host[h]) }
#ifdef FOREIGN_TOMBSTONE
    // The search `group-reused-name` takes these steps one by one.
    :: d_step { WHEN(h == 2 && secondDisks == 0 && MAY_RESTART) ->
        printf("host 2 loses its disk, founds the name alone, and deletes that group\n");
        clear(host[2]); secondDisks = SET(2);
        host[2].knowledge = DELETED; host[2].generation = FOUNDING(SET(2), secondDisks) }
#endif
    od
}

init {
    byte n;
    atomic {
        firstFounding = FOUNDED;
        EACH(n) {
            if
            :: HAS(FOUNDED, n) -> host[n].knowledge = REPLICA; host[n].generation = FOUNDED
            :: else
            fi;
            run machine(n); run caller(0, n); run caller(1, n); run link(n, 0); run link(n, 1); run link(n, 2)
        }
    };
end:
    atomic { violated != 0 -> printf("violated: "); printm(violated); printf("\n"); assert(false) }
}
