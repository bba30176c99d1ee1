#define _GNU_SOURCE
#include "CProtobufSpy.h"

#include <dlfcn.h>
#include <protobuf-c/protobuf-c.h>

static __typeof__(&protobuf_c_message_pack) library_pack;
static __typeof__(&protobuf_c_message_unpack) library_unpack;
static _Thread_local protobuf_spy_observer current;
static _Thread_local void *current_context;
static _Thread_local int depth;

__attribute__((constructor)) static void find_library(void) {
    library_pack = dlsym(RTLD_NEXT, "protobuf_c_message_pack");
    library_unpack = dlsym(RTLD_NEXT, "protobuf_c_message_unpack");
}

void protobuf_spy_observe(protobuf_spy_observer observer, void *context) {
    current = observer;
    current_context = context;
}

size_t protobuf_c_message_pack(const ProtobufCMessage *message, uint8_t *out) {
    depth++;
    size_t count = library_pack(message, out);
    if (--depth == 0 && current) current(current_context, message->descriptor->short_name, out, count);
    return count;
}

ProtobufCMessage *protobuf_c_message_unpack(
    const ProtobufCMessageDescriptor *descriptor, ProtobufCAllocator *allocator, size_t count, const uint8_t *bytes) {
    depth++;
    ProtobufCMessage *message = library_unpack(descriptor, allocator, count, bytes);
    if (--depth == 0 && current) current(current_context, descriptor->short_name, bytes, count);
    return message;
}
