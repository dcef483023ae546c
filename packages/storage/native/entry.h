#ifndef DLE_ENTRY_H
#define DLE_ENTRY_H

#include <string.h>

#include "record.h"

/* An unpacked block of keys and its entries (src/hint-files/key-block.ts has the layout). */
enum {
  BLOCK = 36864,
  BLOCK_HEADER = 40,
  BLOCK_COUNT = 20,
  BLOCK_LENGTH = 24,
  /* The size of an item in the table of entry offsets, and the unit of these offsets. */
  PLACE = 2,
  PLACE_STEP = 4,
  ENTRY = 20,
  ENTRY_INDEX = 4,
  ENTRY_KEY_LENGTH = 10,
  ENTRY_VALUE_LENGTH = 12,
  ENTRY_KIND = 15,
  ENTRY_STORED_BYTES = 16,
};

static inline size_t key_length(const uint8_t *entry) { return read16(entry + ENTRY_KEY_LENGTH); }

/* Returns the size of the record in its file. */
static inline uint32_t stored_bytes(const uint8_t *entry) {
  return read32(entry + ENTRY_STORED_BYTES);
}

/* An entry has the low 24 bits. A longer value is not compressed, so its size has the others. */
static inline uint32_t value_length(const uint8_t *entry) {
  uint32_t low = read32(entry + ENTRY_VALUE_LENGTH) & 0xffffff, stored = stored_bytes(entry);
  return stored > 0xffffff ? low + ((stored - low) & ~0xffffffu) : low;
}

static inline uint32_t length_and_kind_of(uint32_t value_length, uint32_t kind) {
  return (value_length & 0xffffff) | kind << 24;
}

/* Returns the log index minus the first index of the block. */
static inline uint64_t relative_index(const uint8_t *entry) {
  return read32(entry + ENTRY_INDEX) | (uint64_t)read16(entry + ENTRY_INDEX + 4) << 32;
}

static inline size_t entry_bytes(size_t key_length) {
  return ENTRY + ((key_length + 3) & ~(size_t)3);
}

static inline int compare_keys(const uint8_t *a, size_t a_length, const uint8_t *b,
                               size_t b_length) {
  int order = memcmp(a, b, a_length < b_length ? a_length : b_length);
  if (order != 0) return order;
  return (a_length > b_length) - (a_length < b_length);
}

/* Returns how many of the first `most` bytes are equal, up to the first difference. */
static inline size_t common_length(const uint8_t *a, const uint8_t *b, size_t most) {
  size_t same = 0;
  while (same + 8 <= most && read64(a + same) == read64(b + same)) same += 8;
  while (same < most && a[same] == b[same]) same++;
  return same;
}

/*
 * Returns the first eight bytes as a number, with zeros for missing ones. If two such heads differ,
 * they have the same order as their bytes.
 */
static inline uint64_t head_at(const uint8_t *bytes, size_t length) {
  if (length >= 8) return __builtin_bswap64(read64(bytes));
  if (length >= 4) {
    uint64_t last = read32(bytes + length - 4);
    return __builtin_bswap64(read32(bytes) | last << 8 * (length - 4));
  }
  uint64_t head = 0;
  for (size_t at = 0; at < length; at++) head |= (uint64_t)bytes[at] << (56 - 8 * at);
  return head;
}

/* A key in two parts: the prefix that the entries of its block leave out, and the rest. */
typedef struct {
  const uint8_t *prefix;
  const uint8_t *rest;
  uint32_t prefix_length;
  uint32_t rest_length;
} dle_key;

static inline dle_key whole_key(const uint8_t *bytes, size_t length) {
  return (dle_key){bytes, bytes, 0, (uint32_t)length};
}

static inline size_t length_of(dle_key key) { return key.prefix_length + key.rest_length; }

static inline void copy_key(uint8_t *target, dle_key key) {
  memcpy(target, key.prefix, key.prefix_length);
  memcpy(target + key.prefix_length, key.rest, key.rest_length);
}

/* The prefix of `a` must not be longer than that of `b`. */
static inline int compare_with_longer(dle_key a, dle_key b) {
  size_t same = common_length(a.prefix, b.prefix, a.prefix_length);
  if (same < a.prefix_length) return a.prefix[same] - b.prefix[same];
  const uint8_t *middle = b.prefix + same;
  size_t more = b.prefix_length - same;
  same = common_length(a.rest, middle, more < a.rest_length ? more : a.rest_length);
  if (same < more) return same == a.rest_length ? -1 : a.rest[same] - middle[same];
  return compare_keys(a.rest + more, a.rest_length - more, b.rest, b.rest_length);
}

static inline int compare_parts(dle_key a, dle_key b) {
  if (a.prefix_length <= b.prefix_length) return compare_with_longer(a, b);
  int order = compare_with_longer(b, a);
  return (order < 0) - (order > 0);
}

#endif
