// Output: the text of a counterexample, and the marks that show what a search has reached.

// Prints the mark the first time that the condition holds. It adds nothing to the state.
#define reachedIf(condition, mark) \
    if \
    :: condition -> c_code { static int isSeen; if (!isSeen) puts("reached " #mark); isSeen = 1; } \
    :: else \
    fi

hidden byte shownNode, shownIndex, shownMember;

inline printSet(set) {
    printf("[");
    EACH(shownMember) {
        if
        :: HAS(set, shownMember) -> printf("%d", shownMember)
        :: else
        fi
    };
    printf("]")
}

inline printVoters(entry) {
    printSet(OLD(entry));
    if
    :: NEW(entry) != 0 -> printSet(NEW(entry))
    :: else
    fi
}

// Prints every log. An entry is shown as its term and its voters.
inline describe() {
    EACH(shownNode) {
        printf("  node %d, term %d, synced through %d:", shownNode, node[shownNode].currentTerm, DURABLE(shownNode));
        for (shownIndex : 1 .. node[shownNode].lastIndex) {
            printf(" %d", TERM(node[shownNode].log[shownIndex]));
            printVoters(node[shownNode].log[shownIndex])
        };
        printf("\n")
    }
}
