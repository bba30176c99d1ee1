#include "bodies.h"

#if RAFT_DARWIN
#include <dispatch/dispatch.h>
#else
// libdispatch, whose headers are not on the search path of C targets. Swift's module Dispatch is not imported instead:
// it would take over declarations of Glibc, such as `stat`, in every program that imports this library.
void *dispatch_get_global_queue(intptr_t priority, uintptr_t flags);
void dispatch_async_f(void *queue, void *context, void (*work)(void *));
uint64_t dispatch_time(uint64_t when, int64_t nanoseconds);
void dispatch_after_f(uint64_t when, void *queue, void *context, void (*work)(void *));
#endif

void raft_run_on_pool(raft_pool_priority priority, long nanoseconds, void *context, void (*work)(void *)) {
    void *queue = dispatch_get_global_queue(priority, 0);
    if (nanoseconds == 0) {
        dispatch_async_f(queue, context, work);
    } else {
        dispatch_after_f(dispatch_time(0, nanoseconds), queue, context, work);
    }
}
