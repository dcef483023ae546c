#ifndef DLE_RECORD_H
#define DLE_RECORD_H

#include <stddef.h>
#include <stdint.h>

/* The format is described in docs/format.md, section Record. */
enum {
  RECORD_HEADER = 36,
  /* Magic, version and header length. */
  RECORD_BEGIN = 0x2402d1,
  RECORD_PUT = 1,
  RECORD_DELETE = 2,
  RECORD_OPAQUE = 3,
  MAX_NAMESPACE = 2,
  MAX_KEY = 4096,
  MAX_VALUE = 8 * 1024 * 1024,
  MAX_ENTRY_RECORDS = 65536,
};

/* The highest integer that JavaScript can represent exactly. */
#define MAX_SAFE_INTEGER ((1ull << 53) - 1)

/* Continues the CRC-32 `seed` with `length` bytes. `seed` is 0 at the beginning. */
uint32_t dle_crc32(uint32_t seed, const uint8_t *bytes, size_t length);

/* As __builtin_prefetch. GCC removes the calls of a function that only uses the builtin. */
static inline void dle_prefetch(const void *at) {
  __builtin_prefetch(at);
  __asm__ volatile("");
}

/*
 * Loads a byte into the cache. For many places in a loop, this is faster than a prefetch, which a
 * processor may drop if it misses the TLB.
 */
static inline void dle_touch(const void *at) { (void)*(const volatile uint8_t *)at; }

static inline uint16_t read16(const uint8_t *at) { return (uint16_t)(at[0] | at[1] << 8); }

static inline uint32_t read32(const uint8_t *at) {
  return (uint32_t)at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

static inline void write32(uint8_t *at, uint32_t value) {
  for (int byte = 0; byte < 4; byte++) at[byte] = (uint8_t)(value >> (8 * byte));
}

static inline size_t record_bytes(size_t key, size_t value) {
  return (RECORD_HEADER + key + value + 7) & ~(size_t)7;
}

static inline uint64_t record_index(const uint8_t *at) {
  return read32(at + 16) | (uint64_t)read32(at + 20) << 32;
}

static inline uint64_t record_term(const uint8_t *at) {
  return read32(at + 24) | (uint64_t)read32(at + 28) << 32;
}

static inline int ends_entry(const uint8_t *at) { return at[4] == 1; }

/* A record with a verified header. */
typedef struct {
  const uint8_t *key;
  const uint8_t *value;
  uint32_t key_length;
  uint32_t value_length;
} dle_record;

/*
 * Reads and verifies the header of a put. Returns 0 for other records, for damaged ones, and if the
 * record is longer than `available` bytes. TypeScript then finds the reason.
 */
int dle_read_header(const uint8_t *at, size_t available, dle_record *record);

/* As dle_read_header, for puts, deletes and opaque entries. */
int dle_read_log_header(const uint8_t *at, size_t available, dle_record *record);

/* Verifies the payload of a record with a verified header. */
int dle_payload_is_intact(const uint8_t *at, const dle_record *record);

#endif
