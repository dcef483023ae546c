#ifndef DLE_SEEK_H
#define DLE_SEEK_H

#include "key-merge.h"

/*
 * Finds a key in many sorted sources. Such a search mostly waits for memory, so it compares heads
 * and not keys: the first bytes behind a common prefix, as numbers in flat arrays.
 *
 *   table of a sorted run ─► table of a hint file ─► guide of a block ─► entry
 *
 * All of these are in typed arrays. JavaScript keeps each one while another points to it.
 */

/*
 * The guide of a block. In `rest` follow the common prefix of its keys, padded to four bytes, the
 * head of every 16th key, and the heads of all keys.
 */
typedef struct {
  /* Set by each search, for the cache (src/scan/block-cache.ts). */
  uint8_t is_used;
  /* Whether the entries leave out the prefix. */
  uint8_t is_stripped;
  uint16_t common;
  uint32_t count;
  uint32_t slot;
  /* The offset of the positions of the entries in the block. */
  uint32_t places;
  uint64_t first_index;
  const uint8_t *block;
  uint8_t unused[16 - sizeof(void *)];
  uint8_t rest[];
} dle_guide;

_Static_assert(offsetof(dle_guide, rest) == BLOCK_HEADER, "TypeScript reads the prefix");

typedef struct {
  /* The lowest key of the child, perhaps shortened (src/scan/fences.ts). */
  const uint8_t *key;
  /* A table, a guide, or NULL for a block that is not in memory. */
  void *child;
  uint32_t length;
  /* The number of the first block of the child. */
  uint32_t start;
} dle_fence;

/* The table of a source has a fence and a head for each block, or for each file of a sorted run. */
typedef struct {
  uint64_t *heads;
  dle_fence *fences;
  uint32_t count;
  uint32_t blocks;
  uint16_t common;
  uint16_t has_tables;
  uint8_t prefix[];
} dle_table;

/* `key` is NULL if that side of a range is open. */
typedef struct {
  const uint8_t *key;
  size_t length;
  int is_inclusive;
} dle_bound;

typedef struct {
  dle_bound start;
  dle_bound end;
  int reverse;
} dle_range;

/* Where a source enters a range. `guide` is NULL if the block is not in memory. */
typedef struct {
  const dle_guide *guide;
  uint32_t source;
  uint32_t number;
  uint32_t place;
} dle_start;

enum { DLE_SEEK_GROUP = 64, GUIDE_STEP = 16 };

/*
 * Finds the start of `range` in up to DLE_SEEK_GROUP sources. It leaves out most of those that have
 * no key in the range, and returns the number of the others.
 */
uint32_t dle_seek(const dle_table *const *sources, uint32_t count, const dle_range *range,
                  dle_start *starts);

static inline uint32_t dle_guide_steps(uint32_t count) { return (count - 1) / GUIDE_STEP + 1; }

static inline uint32_t *dle_step_heads(const dle_guide *guide) {
  return (uint32_t *)(guide->rest + ((guide->common + 3) & ~3));
}

static inline uint32_t *dle_guide_heads(const dle_guide *guide) {
  return dle_step_heads(guide) + dle_guide_steps(guide->count);
}

static inline dle_key_cursor dle_guided_cursor(const dle_guide *guide, uint32_t place) {
  return (dle_key_cursor){
      .block = guide->block,
      .places = guide->block + guide->places,
      .first_index = guide->first_index,
      .place = place,
      .count = guide->count,
      .slot = guide->slot,
      .stripped = guide->is_stripped ? guide->common : 0,
  };
}

#endif
