// Takes the place of protobuf-c's packer and unpacker in the program that runs the tests, and passes each call on.
#pragma once
#include <stddef.h>
#include <stdint.h>

/// Receives the name of a whole message, not of those nested in it, and the bytes that protobuf-c has written or read.
typedef void (*protobuf_spy_observer)(void *context, const char *name, const uint8_t *bytes, size_t count);

/// Reports the calls of this thread. NULL ends that.
void protobuf_spy_observe(protobuf_spy_observer observer, void *context);
