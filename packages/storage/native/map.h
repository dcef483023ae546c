#ifndef DLE_MAP_H
#define DLE_MAP_H

/* Memory maps of segments. */
#include <string.h>

#include "short-record.h"

enum {
  MAX_SLOTS = 65536,
  /* Largest part of a map that is unmapped at once. */
  UNMAPPED_BYTES = 4 * 1024 * 1024,
  /*
   * For a map with random access: the size of one read-ahead, and the size above which a value gets
   * a read-ahead.
   */
  REQUEST_BYTES = 128 * 1024,
  REQUESTED_VALUE = 16 * 1024,
};

/* A mapped file. It is unmapped when neither a slot nor a JavaScript buffer refers to it. */
typedef struct dle_map {
  uint8_t *base;
  size_t size;
  int holders;
  /* One bit for each window of which JavaScript has a buffer. */
  uint64_t shown;
  /* Whether read-ahead is off (MADV_RANDOM), so that a page fault reads only the missing page. */
  _Atomic int is_random;
  /* A bit for each page that the page cache has (page-cache.h). NULL until the first check. */
  uint64_t *cached;
  int64_t cached_until_ms;
  /* Until this time, the map counts as partly cold, because a page was missing. */
  int64_t cold_until_ms;
  /* A descriptor of the file if mincore does not tell the truth about it, and otherwise -1. */
  int probed_fd;
  /* Whether the kernel tells nothing about the file. Only loads and writes then set the bits. */
  int is_blind;
  /* The base-2 logarithm of the page size. */
  int page_shift;
  /* The next map in the list of maps to unmap. */
  struct dle_map *next;
} dle_map;

/*
 * Maps a file at `slot` of `maps`, an array of `count` elements that grows if necessary. Returns an
 * errno.
 */
int dle_map_slot(dle_map ***maps, uint32_t *count, uint32_t slot, int fd, size_t size);
void dle_map_release(dle_map *map);

/*
 * As dle_map_release, but on Linux another thread unmaps. The last map of a deleted file frees its
 * disk space, which can take 0.1 s, and one garbage collection can release dozens of maps.
 */
void dle_map_release_in_background(dle_map *map);
void dle_map_set_random(dle_map *map, int is_random);
/* Asks the kernel to read ahead a part of the file. Does not wait. */
void dle_map_request(const dle_map *map, size_t from, size_t to);

/*
 * Reads and verifies the put at `at` in a map. Returns 0 if TypeScript has to read it. Of a
 * compressed record, it verifies only the header: dle_copy_value does the rest.
 */
static inline int dle_read_mapped(const dle_map *map, const uint8_t *at, dle_record *record) {
  size_t offset = (size_t)(at - map->base);
  if (!dle_read_put(at, map->size - offset, record)) return 0;
  if (record->value_length > REQUESTED_VALUE && map->is_random) {
    dle_map_request(map, offset, offset + record->bytes);
  }
  return record->is_compressed || dle_payload_is_intact(at, record);
}

/* Copies the value of a record of dle_read_mapped. Returns 0 if TypeScript has to read it. */
static inline int dle_copy_value(const dle_map *map, const uint8_t *at, const dle_record *record,
                                 uint8_t *target) {
  if (record->is_compressed) return dle_decode_value(map->base, at, record, target);
  memcpy(target, record->value, record->value_length);
  return 1;
}

/*
 * Makes the map writable. Changes stay in this process. Returns 0 if there is not enough memory,
 * and on other systems than Linux, where changes would reach the file.
 */
int dle_map_unseal(dle_map *map);

/*
 * Unmaps up to UNMAPPED_BYTES at the end of a map. Returns 0, and unmaps nothing, if only a small
 * part is left or if the map has another user.
 */
int dle_map_shrink(dle_map *map);

#endif
