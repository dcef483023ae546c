#define _GNU_SOURCE
#include "map.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cache-probe.h"

/*
 * The map of the active segment must show later writes to the file. POSIX leaves open whether a
 * private map does. On Linux it does, and only a private map can be handed to JavaScript, which may
 * write to it. It becomes writable only then: with vm.overcommit_memory=2, Linux counts writable
 * private maps as used memory.
 */
#ifdef __linux__
enum { SHARING = MAP_PRIVATE | MAP_NORESERVE };
#else
enum { SHARING = MAP_SHARED };
#endif

static dle_map *map_file(int fd, size_t size) {
  dle_map *map = malloc(sizeof *map);
  if (map == NULL) return NULL;
  map->base = mmap(NULL, size, PROT_READ, SHARING, fd, 0);
  if (map->base == MAP_FAILED) {
    free(map);
    return NULL;
  }
  map->size = size;
  map->holders = 1;
  map->shown = 0;
  map->is_random = 0;
  map->cached = NULL;
  map->cached_until_ms = 0;
  map->cold_until_ms = 0;
  map->page_shift = __builtin_ctzl((unsigned long)sysconf(_SC_PAGESIZE));
  int is_hidden = dle_is_cache_hidden(fd);
  map->probed_fd = is_hidden ? dle_open_probe(fd) : -1;
  map->is_blind = is_hidden && map->probed_fd < 0;
  return map;
}

int dle_map_slot(dle_map ***maps, uint32_t *count, uint32_t slot, int fd, size_t size) {
  if (slot >= MAX_SLOTS) return EINVAL;
  if (slot >= *count) {
    uint32_t larger = slot < 16 ? 32 : slot * 2;
    dle_map **all = realloc(*maps, larger * sizeof *all);
    if (all == NULL) return ENOMEM;
    memset(all + *count, 0, (larger - *count) * sizeof *all);
    *maps = all;
    *count = larger;
  }
  errno = 0;
  dle_map *map = map_file(fd, size);
  if (map == NULL) return errno == 0 ? ENOMEM : errno;
  if ((*maps)[slot] != NULL) dle_map_release((*maps)[slot]);
  (*maps)[slot] = map;
  return 0;
}

void dle_map_set_random(dle_map *map, int is_random) {
  map->is_random = is_random;
  madvise(map->base, map->size, is_random ? MADV_RANDOM : MADV_NORMAL);
}

void dle_map_request(const dle_map *map, size_t from, size_t to) {
  if (to > map->size) to = map->size;
  /* Requests the range in parts, because Linux would shorten one large request. */
  for (from -= from % ((size_t)1 << map->page_shift); from < to; from += REQUEST_BYTES) {
    madvise(map->base + from, to - from < REQUEST_BYTES ? to - from : REQUEST_BYTES, MADV_WILLNEED);
  }
}

int dle_map_unseal(dle_map *map) {
  if (SHARING == MAP_SHARED) return 0;
  return mprotect(map->base, map->size, PROT_READ | PROT_WRITE) == 0;
}

int dle_map_shrink(dle_map *map) {
  if (map->holders > 1 || map->size <= UNMAPPED_BYTES) return 0;
  size_t kept = (map->size - 1) / UNMAPPED_BYTES * UNMAPPED_BYTES;
  munmap(map->base + kept, map->size - kept);
  map->size = kept;
  return 1;
}

void dle_map_release(dle_map *map) {
  if (--map->holders > 0) return;
  munmap(map->base, map->size);
  dle_close_probe(map->probed_fd);
  free(map->cached);
  free(map);
}

#ifdef __linux__
/* The maps that wait for the unmapping thread. One such thread serves the whole process. */
static pthread_mutex_t waiting_lock = PTHREAD_MUTEX_INITIALIZER;
static dle_map *waiting;
static int is_unmapping;

static void *unmap_waiting(void *nothing) {
  for (;;) {
    pthread_mutex_lock(&waiting_lock);
    dle_map *map = waiting;
    if (map == NULL) is_unmapping = 0;
    else waiting = map->next;
    pthread_mutex_unlock(&waiting_lock);
    if (map == NULL) return nothing;
    /* While a part is unmapped, other threads cannot map memory. */
    while (dle_map_shrink(map)) continue;
    dle_map_release(map);
  }
}

void dle_map_release_in_background(dle_map *map) {
  if (map->holders > 1) {
    dle_map_release(map);
    return;
  }
  dle_close_probe(map->probed_fd);
  map->probed_fd = -1;
  pthread_mutex_lock(&waiting_lock);
  map->next = waiting;
  waiting = map;
  int has_thread = is_unmapping;
  is_unmapping = 1;
  pthread_mutex_unlock(&waiting_lock);
  if (has_thread) return;
  pthread_t thread;
  if (pthread_create(&thread, NULL, unmap_waiting, NULL) == 0) pthread_detach(thread);
  else unmap_waiting(NULL);
}
#else
void dle_map_release_in_background(dle_map *map) { dle_map_release(map); }
#endif
