#ifndef DLE_SORT_H
#define DLE_SORT_H

#include <stddef.h>
#include <stdint.h>

typedef struct {
  uint32_t start;
  uint32_t length;
  /* The first eight bytes after the common prefix. They decide most comparisons. */
  uint64_t head;
} dle_sortable;

/* Keys that are sorted by their heads, and then by the rest. */
typedef struct {
  /* The buffer with the keys. `start` of an item is an offset into it. */
  const uint8_t *bytes;
  dle_sortable *items;
  uint32_t count;
  uint32_t phase;
  /* In the last phase, the items before this one are in their final order. */
  uint32_t settled;
  /* The items in their current order, and the free half of the array. */
  dle_sortable *sorted;
  dle_sortable *spare;
  /* The bits in which heads differ. */
  uint64_t different;
} dle_sort_level;

/* Sorts keys in steps, and keeps only the last added record of each key. */
typedef struct {
  dle_sort_level all;
  /* The keys with the head `tied_head` while they are being sorted. Otherwise `count` is 0. */
  dle_sort_level ties;
  uint64_t tied_head;
} dle_sort;

/* `items` has space for twice `count` items. */
void dle_sort_begin(dle_sort *sort, const uint8_t *bytes, dle_sortable *items, uint32_t count);

/*
 * Runs the next step, which takes about ten nanoseconds per key. Returns 0 when all keys are
 * sorted. `all.count` is then the number of different keys. There must be at least one key.
 */
int dle_sort_step(dle_sort *sort);

#endif
