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

/* Sorts keys in steps, and keeps only the last added record of each key. */
typedef struct {
  /* The buffer with the keys. `start` of an item is an offset into it. */
  const uint8_t *bytes;
  /* An array with space for twice `count` items. */
  dle_sortable *items;
  uint32_t count;
  uint32_t step;
  /* The items in their current order, and the free half of the array. */
  dle_sortable *sorted;
  dle_sortable *spare;
  /* The bits in which heads differ. */
  uint64_t different;
} dle_sort;

void dle_sort_begin(dle_sort *sort, const uint8_t *bytes, dle_sortable *items, uint32_t count);

/*
 * Runs the next step, which takes about ten nanoseconds per key. Returns 0 when all keys are
 * sorted. `count` is then the number of different keys. There must be at least one key.
 */
int dle_sort_step(dle_sort *sort);

#endif
