#ifndef DLE_KEY_MERGE_H
#define DLE_KEY_MERGE_H

#include "entry.h"

/* The current entry of a source. */
typedef struct {
  const uint8_t *entry;
  const uint8_t *block;
  /* The positions of the entries, which are at the end of the block. */
  const uint8_t *places;
  uint64_t first_index;
  /* The head of the key: its first eight bytes after the common prefix. */
  uint64_t head;
  /* The part of the head that comes from the prefix of a stripped block. */
  uint64_t lead;
  uint32_t place;
  uint32_t count;
  uint32_t slot;
  /* The length of the prefix that the entries leave out. It follows the header of the block. */
  uint32_t stripped;
} dle_key_cursor;

enum { MAX_COMMON = 512 };

/*
 * Merges sorted sources of keys, in ascending or descending order, as src/hint-files/key-merge.ts
 * does. The caller keeps the blocks in memory.
 */
typedef struct {
  /* One cursor for each source. */
  dle_key_cursor *cursors;
  /* A binary heap of the sources that have a block. */
  uint32_t *heap;
  uint32_t heap_size;
  uint32_t reverse;
  /*
   * Length of the prefix that all keys of the current blocks share. The bytes after it decide most
   * comparisons.
   */
  uint32_t common;
  uint8_t common_bytes[MAX_COMMON];
  /* Number of blocks since the prefix was found anew. */
  uint32_t fills;
  /* The last key, if `rest` is set. It is copied to `last_key` before its block is released. */
  dle_key last;
  uint8_t last_key[MAX_KEY];
  uint64_t last_head;
  uint32_t last_common;
} dle_key_merge;

/* Returns the memory that the cursors and the heap need. */
size_t dle_key_merge_size(uint32_t sources);

/* `memory` must have the size that dle_key_merge_size returns, and be aligned to 8 bytes. */
void dle_key_merge_begin(dle_key_merge *merge, void *memory, uint32_t sources, uint32_t reverse);

/*
 * Gives `source` its next block, starting at the entry `cursor.place`. The source must have used up
 * its previous block.
 */
void dle_key_merge_fill(dle_key_merge *merge, uint32_t source, dle_key_cursor cursor);

/*
 * Moves the source at the top of the heap to its next entry. Returns 0 if the source needs its next
 * block.
 */
int dle_key_merge_advance(dle_key_merge *merge);

static inline const uint8_t *dle_entry_at(const dle_key_cursor *cursor, uint32_t place) {
  return cursor->block + read16(cursor->places + PLACE * (size_t)place) * PLACE_STEP;
}

static inline uint32_t dle_key_merge_source(const dle_key_merge *merge) { return merge->heap[0]; }

/* Returns the cursor at the top of the heap. For each key, the newest record comes first. */
static inline dle_key_cursor *dle_key_merge_top(const dle_key_merge *merge) {
  return &merge->cursors[merge->heap[0]];
}

/*
 * Whether the entry at the top of the heap repeats the last key, and so is an older record.
 * Otherwise its key becomes the last key.
 */
int dle_key_merge_repeats(dle_key_merge *merge);

/* Copies the last key out of its block. Call it before any block is released. */
void dle_key_merge_keep_last(dle_key_merge *merge);

static inline dle_key cursor_key(const dle_key_cursor *cursor) {
  const uint8_t *entry = cursor->entry, *prefix = cursor->block + BLOCK_HEADER;
  return (dle_key){prefix, entry + ENTRY, cursor->stripped, key_length(entry)};
}

static inline uint64_t cursor_index(const dle_key_cursor *cursor) {
  return cursor->first_index + relative_index(cursor->entry);
}

#endif
