#include "CChecksum.h"

#include <string.h>

// A table of 8 x 256 words, filled by the constructor at the end: "slicing by 8".
static uint32_t table[8][256];

static void fill_table(void) {
    for (uint32_t n = 0; n < 256; n++) {
        uint32_t c = n;
        for (int k = 0; k < 8; k++) c = (c & 1) ? (c >> 1) ^ 0x82F63B78u : c >> 1;
        table[0][n] = c;
    }
    for (uint32_t n = 0; n < 256; n++)
        for (int k = 1; k < 8; k++) table[k][n] = (table[k - 1][n] >> 8) ^ table[0][table[k - 1][n] & 0xff];
}

// Not inlined, so that `raft_crc32c` saves no registers.
__attribute__((noinline)) uint32_t raft_crc32c_portable(uint32_t crc, const void *bytes, size_t length) {
    const uint8_t *p = bytes;
    uint32_t c = ~crc;
    while (length >= 8) {
        uint32_t low = c ^ ((uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24);
        c = table[7][low & 0xff] ^ table[6][(low >> 8) & 0xff] ^ table[5][(low >> 16) & 0xff] ^ table[4][low >> 24] ^
            table[3][p[4]] ^ table[2][p[5]] ^ table[1][p[6]] ^ table[0][p[7]];
        p += 8;
        length -= 8;
    }
    while (length--) c = (c >> 8) ^ table[0][(c ^ *p++) & 0xff];
    return ~c;
}

#if defined(__x86_64__)
#include <nmmintrin.h>
#define FEATURE "sse4.2"
#define crc32c_u64 _mm_crc32_u64
#define crc32c_u32 _mm_crc32_u32
#define crc32c_u8 _mm_crc32_u8
#define has_instruction __builtin_cpu_supports(FEATURE)

#elif defined(__aarch64__) && (defined(__linux__) || defined(__ARM_FEATURE_CRC32))
#define FEATURE "crc"
#define crc32c_u64(c, word) __builtin_arm_crc32cd((uint32_t)(c), word)
#define crc32c_u32 __builtin_arm_crc32cw
#define crc32c_u8 __builtin_arm_crc32cb
#ifdef __linux__
#include <sys/auxv.h>
// The instruction is optional in ARMv8.0, which compilers for Linux assume.
static int has_instruction;
#else
#define has_instruction 1
#endif
#endif

#ifdef FEATURE

// The instruction can start every cycle, but its result takes three. So three parts of the input are processed in
// parallel, and their checksums are combined: each of the first two is extended by as many zeros as bytes follow it (V.
// Gopal et al., "Fast CRC computation for iSCSI polynomial using CRC32 instruction", Intel 2011).
enum { long_part = 4096, short_part = 256, least_part = 64 };

// Tables that extend a checksum by that many zeros, one for each of its four bytes.
static uint32_t behind_long[4][256], behind_short[4][256], behind_least[4][256];

static void fill_behind(uint32_t behind[4][256], size_t zeros) {
    for (int k = 0; k < 4; k++) {
        for (int bit = 0; bit < 8; bit++) {
            uint32_t c = (uint32_t)1 << (8 * k + bit);
            for (size_t n = 0; n < zeros; n++) c = (c >> 8) ^ table[0][c & 0xff];
            behind[k][1 << bit] = c;
        }
        for (int n = 1; n < 256; n++) behind[k][n] = behind[k][n & -n] ^ behind[k][n & (n - 1)];
    }
}

static uint64_t moved(uint32_t behind[4][256], uint64_t c) {
    return behind[0][c & 0xff] ^ behind[1][(c >> 8) & 0xff] ^ behind[2][(c >> 16) & 0xff] ^ behind[3][(c >> 24) & 0xff];
}

static inline __attribute__((target(FEATURE), always_inline)) uint64_t crc32c_three(
    uint64_t c, const uint8_t *p, size_t part, uint32_t behind[4][256]) {
    uint64_t d = 0, e = 0;
    for (size_t n = 0; n < part; n += 8) {
        uint64_t words[3];
        memcpy(&words[0], p + n, 8);
        memcpy(&words[1], p + part + n, 8);
        memcpy(&words[2], p + 2 * part + n, 8);
        c = crc32c_u64(c, words[0]);
        d = crc32c_u64(d, words[1]);
        e = crc32c_u64(e, words[2]);
    }
    return moved(behind, moved(behind, c) ^ d) ^ e;
}

__attribute__((target(FEATURE))) static uint32_t crc32c_short(uint32_t crc, const uint8_t *p, size_t length) {
    uint64_t c = (uint32_t)~crc, words[2];
#pragma clang loop unroll(disable)
    for (; length >= 16; p += 16, length -= 16) {
        memcpy(words, p, 16);
        c = crc32c_u64(crc32c_u64(c, words[0]), words[1]);
    }
    if (!length) return ~(uint32_t)c;
    for (uint32_t word; length >= 4; p += 4, length -= 4) {
        memcpy(&word, p, 4);
        c = crc32c_u32((uint32_t)c, word);
    }
    while (length--) c = crc32c_u8((uint32_t)c, *p++);
    return ~(uint32_t)c;
}

__attribute__((target(FEATURE))) static uint32_t crc32c_long(uint32_t crc, const void *bytes, size_t length) {
    const uint8_t *p = bytes;
    uint64_t c = (uint32_t)~crc;
    for (; length >= 3 * long_part; p += 3 * long_part, length -= 3 * long_part)
        c = crc32c_three(c, p, long_part, behind_long);
    for (; length >= 3 * short_part; p += 3 * short_part, length -= 3 * short_part)
        c = crc32c_three(c, p, short_part, behind_short);
    for (; length >= 3 * least_part; p += 3 * least_part, length -= 3 * least_part)
        c = crc32c_three(c, p, least_part, behind_least);
    return crc32c_short(~(uint32_t)c, p, length);
}

uint32_t raft_crc32c(uint32_t crc, const void *bytes, size_t length) {
    if (!has_instruction) return raft_crc32c_portable(crc, bytes, length);
    return length < 3 * least_part ? crc32c_short(crc, bytes, length) : crc32c_long(crc, bytes, length);
}

#else

uint32_t raft_crc32c(uint32_t crc, const void *bytes, size_t length) {
    return raft_crc32c_portable(crc, bytes, length);
}

#endif

__attribute__((constructor)) static void fill_tables(void) {
    fill_table();
#if defined(__aarch64__) && defined(__linux__)
    has_instruction = (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
#endif
#ifdef FEATURE
    fill_behind(behind_long, long_part);
    fill_behind(behind_short, short_part);
    fill_behind(behind_least, least_part);
#endif
}
