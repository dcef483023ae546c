#include "sort.h"

#include "entry.h"

/*
 * If at least this many keys have the same head, they get another radix sort, and not a merge sort.
 */
enum { MANY_TIES = 256 };

static const uint8_t *key_of(const dle_sort *sort, const dle_sortable *item) {
  return sort->bytes + item->start;
}

static int compare_items(const dle_sort *sort, const dle_sortable *a, const dle_sortable *b) {
  if (a->head != b->head) return a->head < b->head ? -1 : 1;
  return compare_keys(key_of(sort, a), a->length, key_of(sort, b), b->length);
}

/* A merge sort. It is stable, so the records of a key stay in log order. */
static void sort_keys(const dle_sort *sort, dle_sortable *items, dle_sortable *spare,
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
static uint32_t common_prefix(const dle_sort *sort) {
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

static void take_heads(dle_sort *sort) {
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
static void sort_by_byte(dle_sort *sort, int shift) {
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

static void sort_ties(dle_sort *sort, int may_take_heads);

/*
 * Sorts keys with the same head by new heads, taken after the longer prefix that these keys share.
 * The pages of a Redis collection need this: they share a long prefix, but a single other key in
 * the segment makes the common prefix of the first pass empty.
 */
static void sort_by_next_heads(const dle_sort *sort, dle_sortable *items, uint32_t count) {
  uint64_t head = items[0].head;
  dle_sort ties = {
      .bytes = sort->bytes, .items = items, .count = count, .sorted = items, .spare = sort->spare};
  take_heads(&ties);
  for (int shift = 0; shift < 64; shift += 8) sort_by_byte(&ties, shift);
  sort_ties(&ties, 0);
  for (uint32_t at = 0; at < count; at++) {
    items[at] = ties.sorted[at];
    items[at].head = head;
  }
}

/* Sorts the keys with equal heads. */
static void sort_ties(dle_sort *sort, int may_take_heads) {
  dle_sortable *items = sort->sorted;
  uint32_t count = sort->count;
  for (uint32_t at = 0, end; at < count; at = end) {
    for (end = at + 1; end < count && items[end].head == items[at].head;) end++;
    if (may_take_heads && end - at >= MANY_TIES) sort_by_next_heads(sort, items + at, end - at);
    else sort_keys(sort, items + at, sort->spare, end - at);
  }
}

static void keep_newest(dle_sort *sort) {
  const dle_sortable *items = sort->sorted;
  uint32_t kept = 0;
  for (uint32_t at = 0; at < sort->count; at++) {
    int is_last = at + 1 == sort->count || compare_items(sort, &items[at], &items[at + 1]) != 0;
    if (is_last) sort->items[kept++] = items[at];
  }
  sort->count = kept;
}

void dle_sort_begin(dle_sort *sort, const uint8_t *bytes, dle_sortable *items, uint32_t count) {
  *sort = (dle_sort){
      .bytes = bytes, .items = items, .count = count, .sorted = items, .spare = items + count};
}

int dle_sort_step(dle_sort *sort) {
  uint32_t step = sort->step++;
  if (step == 0) take_heads(sort);
  else if (step <= 8) sort_by_byte(sort, (int)(step - 1) * 8);
  else if (step == 9) sort_ties(sort, 1);
  else keep_newest(sort);
  return step < 10;
}
