#include "sort.h"

#include "entry.h"

/*
 * If at least this many keys have the same head, they get another radix sort, and not a merge sort.
 */
enum { MANY_TIES = 256 };

/* A step ends once it has handled this many keys, but not within a pass of the radix sort. */
enum { STEP_KEYS = 8192 };

/* The eight phases in between each sort by one byte of the heads. */
enum { TAKE_HEADS = 0, SORT_TIES = 9 };

static const uint8_t *key_of(const dle_sort_level *sort, const dle_sortable *item) {
  return sort->bytes + item->start;
}

static int compare_items(const dle_sort_level *sort, const dle_sortable *a, const dle_sortable *b) {
  if (a->head != b->head) return a->head < b->head ? -1 : 1;
  return compare_keys(key_of(sort, a), a->length, key_of(sort, b), b->length);
}

/* A merge sort. It is stable, so the records of a key stay in log order. */
static void sort_keys(const dle_sort_level *sort, dle_sortable *items, dle_sortable *spare,
                      uint32_t count) {
  if (count < 2) return;
  uint32_t middle = count / 2;
  sort_keys(sort, items, spare, middle);
  sort_keys(sort, items + middle, spare, count - middle);
  if (compare_items(sort, &items[middle - 1], &items[middle]) <= 0) return;
  memcpy(spare, items, middle * sizeof *items);
  uint32_t left = 0, right = middle, at = 0;
  while (left < middle && right < count) {
    int takes_left = compare_items(sort, &spare[left], &items[right]) <= 0;
    items[at++] = takes_left ? spare[left++] : items[right++];
  }
  while (left < middle) items[at++] = spare[left++];
}

/* Returns the length of the prefix that all keys share. */
static uint32_t common_prefix(const dle_sort_level *sort) {
  const dle_sortable *items = sort->items;
  uint32_t common = items[0].length;
  const uint8_t *first = key_of(sort, &items[0]);
  for (uint32_t at = 1; at < sort->count && common > 0; at++) {
    const uint8_t *key = key_of(sort, &items[at]);
    uint32_t most = items[at].length < common ? items[at].length : common;
    for (common = 0; common < most && key[common] == first[common];) common++;
  }
  return common;
}

static void take_heads(dle_sort_level *sort) {
  uint32_t common = common_prefix(sort);
  for (uint32_t item = 0; item < sort->count; item++) {
    const uint8_t *key = key_of(sort, &sort->items[item]);
    uint64_t head = 0;
    for (uint32_t at = common; at < common + 8; at++) {
      head = head << 8 | (at < sort->items[item].length ? key[at] : 0);
    }
    sort->items[item].head = head;
    sort->different |= head ^ sort->items[0].head;
  }
}

/*
 * One pass of the radix sort, by one byte of the heads. The passes go from the last byte to the
 * first. This sort is stable and several times as fast as comparisons. Bytes that are equal in all
 * heads are skipped.
 */
static void sort_by_byte(dle_sort_level *sort, int shift) {
  if ((sort->different >> shift & 0xff) == 0) return;
  uint32_t count = sort->count;
  dle_sortable *from = sort->sorted, *to = sort->spare;
  uint32_t places[257] = {0};
  for (uint32_t at = 0; at < count; at++) places[(from[at].head >> shift & 0xff) + 1]++;
  for (int byte = 1; byte < 256; byte++) places[byte] += places[byte - 1];
  for (uint32_t at = 0; at < count; at++) to[places[from[at].head >> shift & 0xff]++] = from[at];
  sort->sorted = to;
  sort->spare = from;
}

static int is_sorted(const dle_sort_level *level) { return level->settled == level->count; }

/* Runs the next phase before `SORT_TIES`, and returns the number of keys that it has handled. */
static uint32_t sort_by_heads(dle_sort_level *level) {
  uint32_t phase = level->phase++;
  if (phase == TAKE_HEADS) take_heads(level);
  else sort_by_byte(level, (int)(phase - 1) * 8);
  return level->count;
}

/* Returns how many of the keys that are not settled have the same head as the first of them. */
static uint32_t count_ties(const dle_sort_level *level) {
  const dle_sortable *items = level->sorted;
  uint32_t end = level->settled + 1;
  while (end < level->count && items[end].head == items[level->settled].head) end++;
  return end - level->settled;
}

static uint32_t settle_by_comparing(dle_sort_level *level, uint32_t count) {
  sort_keys(level, level->sorted + level->settled, level->spare, count);
  level->settled += count;
  return count;
}

/*
 * Goes on sorting keys with the same head by new heads, taken after the longer prefix that these
 * keys share. The pages of a Redis collection need this: they share a long prefix, but a single
 * other key in the segment makes the common prefix of all keys empty.
 */
static uint32_t advance_ties(dle_sort *sort) {
  dle_sort_level *ties = &sort->ties;
  if (ties->phase < SORT_TIES) return sort_by_heads(ties);
  if (!is_sorted(ties)) return settle_by_comparing(ties, count_ties(ties));
  uint32_t count = ties->count;
  for (uint32_t at = 0; at < count; at++) {
    ties->items[at] = ties->sorted[at];
    ties->items[at].head = sort->tied_head;
  }
  sort->all.settled += count;
  ties->count = 0;
  return count;
}

static dle_sort_level level_of(const uint8_t *bytes, dle_sortable *items, uint32_t count,
                               dle_sortable *spare) {
  return (dle_sort_level){
      .bytes = bytes, .items = items, .count = count, .sorted = items, .spare = spare};
}

/* Does the smallest part of the sort, and returns the number of keys that it has handled. */
static uint32_t advance(dle_sort *sort) {
  dle_sort_level *all = &sort->all;
  if (all->phase < SORT_TIES) return sort_by_heads(all);
  if (sort->ties.count > 0) return advance_ties(sort);
  uint32_t count = count_ties(all);
  if (count < MANY_TIES) return settle_by_comparing(all, count);
  dle_sortable *first = all->sorted + all->settled;
  sort->tied_head = first->head;
  sort->ties = level_of(all->bytes, first, count, all->spare);
  return count;
}

static void keep_newest(dle_sort_level *sort) {
  const dle_sortable *items = sort->sorted;
  uint32_t kept = 0;
  for (uint32_t at = 0; at < sort->count; at++) {
    int is_last = at + 1 == sort->count || compare_items(sort, &items[at], &items[at + 1]) != 0;
    if (is_last) sort->items[kept++] = items[at];
  }
  sort->sorted = sort->items;
  sort->count = sort->settled = kept;
}

void dle_sort_begin(dle_sort *sort, const uint8_t *bytes, dle_sortable *items, uint32_t count) {
  *sort = (dle_sort){.all = level_of(bytes, items, count, items + count)};
}

int dle_sort_step(dle_sort *sort) {
  if (is_sorted(&sort->all)) {
    keep_newest(&sort->all);
    return 0;
  }
  for (uint64_t keys = 0; keys < STEP_KEYS && !is_sorted(&sort->all);) keys += advance(sort);
  return 1;
}
