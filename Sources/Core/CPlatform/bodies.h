// Chooses the bodies. Every file includes this first. Swift never sees it, so RAFT_POSIX recompiles no Swift.
#define _GNU_SOURCE
#include "CPlatform.h"

// RAFT_POSIX has no effect on Darwin, where the POSIX bodies would not be durable.
#if defined(__APPLE__)
#define RAFT_DARWIN 1
#else
#define RAFT_DARWIN 0
#endif

#if defined(__linux__) && !defined(RAFT_POSIX)
#define RAFT_LINUX 1
#else
#define RAFT_LINUX 0
#endif
