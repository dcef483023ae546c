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
  /* The limits of a standalone store, and those of a node (src/shared/limits.ts). */
  MAX_KEY = 32 * 1024,
  MAX_VALUE = 128 * 1024 * 1024,
  MAX_ENTRY_RECORDS = 1024 * 1024,
  MAX_NODE_KEY = 4096,
  MAX_NODE_VALUE = 8 * 1024 * 1024,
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

/* The fields of a record of the log, or of a short record (short-record.h). */
typedef struct {
  const uint8_t *key;
  /* In a compressed record, the block that holds the value. */
  const uint8_t *value;
  uint64_t index;
  uint32_t key_length;
  uint32_t value_length;
  /* The size in the file, with header and padding. */
  uint32_t bytes;
  uint32_t checksum;
  uint32_t kind;
  int is_compressed;
} dle_record;

/* Reads the header of a record of the log, and verifies nothing. */
static inline void dle_parse_log_record(const uint8_t *at, dle_record *record) {
  record->key_length = read16(at + 6);
  record->value_length = read32(at + 8);
  record->key = at + RECORD_HEADER;
  record->value = record->key + record->key_length;
  record->index = record_index(at);
  record->bytes = (uint32_t)record_bytes(record->key_length, record->value_length);
  record->checksum = read32(at + 12);
  record->kind = at[3];
  record->is_compressed = 0;
}

/*
 * Reads and verifies the header of a put. Returns 0 for other records, for damaged ones, and if the
 * record is longer than `available` bytes. TypeScript then finds the reason.
 */
int dle_read_header(const uint8_t *at, size_t available, dle_record *record);

/* As dle_read_header, for puts, deletes and opaque entries. */
int dle_read_log_header(const uint8_t *at, size_t available, dle_record *record);

/* Verifies the payload of a record that has a verified header and is not compressed. */
int dle_payload_is_intact(const uint8_t *at, const dle_record *record);

#endif
