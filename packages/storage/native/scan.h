#ifndef DLE_SCAN_H
#define DLE_SCAN_H

#include "index.h"
#include "seek.h"

enum {
  /* All sources are at their end. */
  DLE_SCAN_DONE = -1,
  /* The page of results is full, or has as many entries as requested. */
  DLE_SCAN_MORE = -2,
  /* TypeScript has to read the next record, because it is damaged or not mapped. */
  DLE_SCAN_ASK = -3,
  /* A record of the next page of results is not in the page cache. */
  DLE_SCAN_COLD = -4,

  /* The limits of a page of results. A single entry may be larger. */
  DLE_SCAN_ENTRIES = 256,
  DLE_SCAN_BYTES = 32 * 1024,
  /*
   * A scan that has to wait for the disk requests this many bytes of records, so that the reads
   * overlap.
   */
  DLE_SCAN_COLD_BYTES = 1024 * 1024,
};

/* Options of a scan, see SCAN_FLAGS in src/native/lookup.ts. */
enum {
  DLE_SCAN_REVERSE = 1,
  DLE_SCAN_KEYS = 2,
  DLE_SCAN_VALUES = 4,
  DLE_SCAN_TO_END = 8,
  DLE_SCAN_END_INCLUSIVE = 16,
  DLE_SCAN_START_INCLUSIVE = 32,
  DLE_SCAN_FROM_START = 64,
  DLE_SCAN_PACKED = 128,
};

/* A put that the next page will contain. */
typedef struct {
  const uint8_t *entry;
  dle_key key;
  uint64_t index;
  uint32_t slot;
} dle_scan_entry;

/*
 * Merges sources of keys and reads the records, as src/scan/typescript-scan.ts does. The struct is
 * in a typed array of JavaScript, which also keeps the blocks and the bounds.
 */
typedef struct {
  dle_range range;
  uint32_t flags;
  uint32_t sources;
  uint32_t pending_count;
  /*
   * Why the scan has stopped: a source that needs a block, or one of the values above. It is
   * reported after all pending entries.
   */
  int32_t stop;
  /* Whether the current entry of the merge has been taken. */
  int32_t taken;
  dle_scan_entry pending[DLE_SCAN_ENTRIES];
  dle_key_merge merge;
  /* Memory of `merge`. */
  uint64_t memory[];
} dle_scan;

/* Number and size of the entries of a page. */
typedef struct {
  uint32_t entries;
  size_t bytes;
} dle_scan_page;

size_t dle_scan_size(uint32_t sources);
void dle_scan_begin(dle_scan *scan, uint32_t sources, uint32_t flags);

/*
 * Continues until `most` entries or `most_bytes` are pending. Returns how many of them fit into a
 * page.
 */
dle_scan_page dle_scan_next(dle_scan *scan, uint32_t most, size_t most_bytes);

/*
 * Looks for the records of the first `count` pending entries in the page cache. Writes the slot and
 * the offset, divided by 8, of each missing one to `positions`, and returns their number.
 */
uint32_t dle_scan_find_cold(const dle_scan *scan, const dle_index *index, uint32_t count,
                            uint32_t *positions);

/*
 * Copies the entries of a page to `target` and the length of each key and value to `lengths`. For
 * packed entries (packages/common/src/packed-entries.ts), there is only the total length. Returns
 * the number of copied entries. It is lower if TypeScript has to read the next record.
 */
uint32_t dle_scan_copy(dle_scan *scan, const dle_index *index, dle_scan_page page,
                         uint8_t *target, uint32_t *lengths);

/* Removes the first `count` pending entries. */
void dle_scan_drop(dle_scan *scan, uint32_t count);

#endif
