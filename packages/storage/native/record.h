#ifndef DLE_RECORD_H
#define DLE_RECORD_H

#include <stddef.h>
#include <stdint.h>

#include "bytes.h"

/* The format is described in FORMAT.md, section Record. */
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
