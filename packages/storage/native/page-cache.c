#define _GNU_SOURCE
#include "page-cache.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "cache-probe.h"

/*
 * How long the bits of a map stay valid. If the store fits into memory, pages are seldom evicted,
 * and the time grows with the number of maps. Refreshing the bits then takes about 1 % of the time,
 * whatever the size of the store.
 */
enum { RANDOM_CACHED_MS = 250, CACHED_MS = 2500, CACHED_MS_PER_SLOT = 16 };

/* For this long after a miss, further evictions are expected, as in a store larger than memory. */
enum { COLD_MS = 10000 };

/* A blind map needs a load to renew a bit, which takes a hundred times as long as a question. */
enum { BLIND_FACTOR = 16 };

static int loses_pages(const dle_map *map, dle_look look) {
  return map->is_random || look.now_ms < map->cold_until_ms;
}

static size_t words_of(const dle_map *map) { return (map->size >> map->page_shift) / 64 + 1; }

void dle_forget_pages(dle_map *map, dle_look look) {
  int64_t ms = CACHED_MS + (int64_t)look.slots * CACHED_MS_PER_SLOT;
  if (loses_pages(map, look)) ms = RANDOM_CACHED_MS;
  map->cached_until_ms = look.now_ms + (map->is_blind ? ms * BLIND_FACTOR : ms);
  if (map->cached == NULL) map->cached = calloc(words_of(map), sizeof *map->cached);
  else memset(map->cached, 0, words_of(map) * sizeof *map->cached);
}

/* If the kernel cannot tell, the pages count as cached, and the read may block. */
static void read_states(const dle_map *map, size_t from, size_t to, unsigned char states[64]) {
  int shift = map->page_shift;
  if (map->probed_fd < 0) {
    uint8_t *start = map->base + (from << shift);
    if (mincore(start, (to - from) << shift, (void *)states) != 0) memset(states, 1, 64);
    return;
  }
  memset(states, 0, 64);
  uint8_t byte;
  for (size_t page = from; page < to; page++) {
    if (dle_read_if_cached(map->probed_fd, &byte, 1, (int64_t)page << shift) == 0) return;
    states[page - from] = 1;
  }
}

int dle_ask_page_cache(dle_map *map, size_t first, size_t last, dle_look look) {
  if (map->is_blind) return 0;
  size_t pages = ((map->size - 1) >> map->page_shift) + 1;
  for (size_t word = first / 64; word <= last / 64; word++) {
    size_t from = word * 64, to = from + 64 < pages ? from + 64 : pages;
    size_t needed_from = from > first ? from : first, needed_to = to <= last ? to : last + 1;
    /*
     * Under memory pressure, only the needed pages get their bits: the kernel evicts unread
     * neighbours first, so their bits would soon be wrong. A probe costs a call for each page.
     */
    if (loses_pages(map, look) || map->probed_fd >= 0) from = needed_from, to = needed_to;
    unsigned char states[64];
    read_states(map, from, to, states);
    for (size_t page = from; page < to; page++) {
      map->cached[word] |= (uint64_t)(states[page - from] & 1) << page % 64;
    }
    for (size_t page = needed_from; page < needed_to; page++) {
      if (states[page - from] & 1) continue;
      int is_first = !loses_pages(map, look);
      map->cold_until_ms = look.now_ms + COLD_MS;
      if (is_first) dle_forget_pages(map, look);
      return 0;
    }
  }
  return 1;
}

void dle_note_loaded(dle_map *map, size_t from, size_t to) {
  if (!map->is_blind) return;
  /* The read that has waited for the load must still find these bits valid. */
  int64_t soon_ms = dle_coarse_ms() + RANDOM_CACHED_MS;
  if (soon_ms >= map->cached_until_ms) dle_forget_pages(map, (dle_look){soon_ms, 0});
  dle_note_written(map, from, to);
}

void dle_note_written(dle_map *map, size_t from, size_t to) {
  if (map == NULL || map->cached == NULL || from >= to || to > map->size) return;
  for (size_t page = from >> map->page_shift; page <= (to - 1) >> map->page_shift; page++) {
    map->cached[page / 64] |= 1ull << page % 64;
  }
}
