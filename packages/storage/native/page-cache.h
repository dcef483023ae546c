#ifndef DLE_PAGE_CACHE_H
#define DLE_PAGE_CACHE_H

/*
 * Tells whether the page cache has a record, so that reading it does not block on the disk. Each
 * map remembers the answer in a bit for each of its pages, because mincore takes far longer than
 * the read. The kernel can evict a page at any time, so the bits are valid only for a short time.
 */
#include <time.h>

#include "map.h"

/* What a check of the page cache needs: the current time, and the number of slots of the store. */
typedef struct {
  int64_t now_ms;
  uint32_t slots;
} dle_look;

/*
 * Which part of a record a caller needs: header and key, or all of it. A larger number is a length
 * in bytes.
 */
enum { DLE_PART_KEY, DLE_PART_RECORD };

/*
 * Asks the kernel (mincore) whether all pages from `first` to `last` are cached, and sets their
 * bits.
 */
int dle_ask_page_cache(dle_map *map, size_t first, size_t last, dle_look look);

/* Clears the bits of a map, and sets the time until which new bits are valid. */
void dle_forget_pages(dle_map *map, dle_look look);

/* Notes that a load has brought the bytes from `from` to `to` of the file into the page cache. */
void dle_note_loaded(dle_map *map, size_t from, size_t to);

/* Notes that the bytes from `from` to `to` of the file have just been written. */
void dle_note_written(dle_map *map, size_t from, size_t to);

/*
 * Returns a coarse monotonic time. Its resolution is a few milliseconds, and it is as fast as a
 * read of memory.
 */
static inline int64_t dle_coarse_ms(void) {
  struct timespec now;
#ifdef CLOCK_MONOTONIC_COARSE
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
#else
  clock_gettime(CLOCK_MONOTONIC, &now);
#endif
  return (int64_t)now.tv_sec * 1000 + (now.tv_nsec >> 20);
}

/* Whether the page cache has `length` bytes, at least one, from `offset` on. */
static inline int dle_has_bytes(dle_map *map, size_t offset, size_t length, dle_look look) {
  if (offset >= map->size || length > map->size - offset) return 0;
  if (look.now_ms >= map->cached_until_ms) dle_forget_pages(map, look);
  if (map->cached == NULL) return 1;
  size_t last = (offset + length - 1) >> map->page_shift;
  for (size_t page = offset >> map->page_shift; page <= last; page++) {
    if (map->cached[page / 64] >> page % 64 & 1) continue;
    return dle_ask_page_cache(map, page, last, look);
  }
  return 1;
}

/*
 * Whether the page cache has the header and the key of a record, and with `is_whole` its value and
 * the dictionary that it needs. A damaged record counts as cached: its lengths mean nothing.
 */
static inline int dle_has_record(dle_map *map, size_t offset, int is_whole, dle_look look) {
  if (offset >= map->size) return 0;
  const size_t available = map->size - offset;
  const uint8_t *at = map->base + offset;
  dle_record record;
  if (!dle_has_bytes(map, offset, dle_head_bytes(available), look)) return 0;
  if (!dle_parse_record(at, available, &record)) return 1;
  size_t length = is_whole ? record.bytes : (size_t)(record.value - at);
  if (length == 0) return 1;
  int is_there = dle_has_bytes(map, offset, length, look);
  if (is_there && is_whole && record.is_compressed) {
    is_there = dle_has_bytes(map, 0, dle_dictionary_end(offset), look);
  }
  return is_there || !dle_read_put(at, available, &record);
}

#endif
