#include "bodies.h"

const char *raft_platform(void) { return RAFT_LINUX ? "linux" : RAFT_DARWIN ? "darwin" : "posix"; }

bool raft_has(raft_ability ability) {
    switch (ability) {
    case RAFT_THREAD_NAMES:
    case RAFT_THREAD_PRIORITIES:
        return RAFT_LINUX || RAFT_DARWIN;
    case RAFT_LARGE_STACKS:
    case RAFT_MOUNT_ID:
    case RAFT_PROC_FILES:
    case RAFT_SOCKET_PROGRESS:
    case RAFT_STEPWISE_REMOVAL:
    case RAFT_WRITE_BACK:
        return RAFT_LINUX;
    case RAFT_POWER_CUTS:
        // Also with the POSIX bodies, whose syncs can then be tested.
#ifdef __linux__
        return true;
#else
        return false;
#endif
    }
    return false;
}
