// Swift gives a value without fields, such as SystemRandomNumberGenerator, an undefined address. If generic code passes it
// on as `inout`, ThreadSanitizer looks that address up, and crashes unless a process could have it. The linker puts this
// check before the sanitizer's.
#include <stdint.h>

#ifdef __x86_64__
enum { address_bits = 47 };
#else
enum { address_bits = 48 };
#endif

void __real___tsan_external_write(void *address, void *caller, void *tag);

void __wrap___tsan_external_write(void *address, void *caller, void *tag) {
    if ((uintptr_t)address >> address_bits == 0) __real___tsan_external_write(address, caller, tag);
}
