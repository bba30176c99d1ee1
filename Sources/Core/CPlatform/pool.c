#include "bodies.h"

#if RAFT_DARWIN
#include <dispatch/dispatch.h>
#else
// libdispatch, whose headers are not on the search path of C targets. Swift's module Dispatch is not imported instead:
// it would take over declarations of Glibc, such as `stat`, in every program that imports this library.
void *dispatch_get_global_queue(intptr_t priority, uintptr_t flags);
void dispatch_async_f(void *queue, void *context, void (*work)(void *));
#endif

void raft_run_on_pool(void *context, void (*work)(void *)) {
    dispatch_async_f(dispatch_get_global_queue(0, 0), context, work);
}
