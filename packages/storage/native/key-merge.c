#include "key-merge.h"

size_t dle_key_merge_size(uint32_t sources) {
  return sources * (sizeof(dle_key_cursor) + sizeof(uint32_t));
}

void dle_key_merge_begin(dle_key_merge *merge, void *memory, uint32_t sources, uint32_t reverse) {
  merge->cursors = memory;
  merge->heap = (uint32_t *)(merge->cursors + sources);
  merge->heap_size = 0;
  merge->reverse = reverse != 0;
  merge->common = UINT32_MAX;
  merge->fills = 0;
  merge->last.rest = NULL;
}

static int precedes_with_equal_head(const dle_key_merge *merge, uint32_t a, uint32_t b) {
  const dle_key_cursor *one = &merge->cursors[a];
  const dle_key_cursor *other = &merge->cursors[b];
  int order = compare_parts(cursor_key(one), cursor_key(other));
  if (order != 0) return (uint32_t)(order > 0) == merge->reverse;
  uint64_t index = cursor_index(one), other_index = cursor_index(other);
  return index == other_index ? a < b : index > other_index;
}

/* Orders by key, then the newest record first, then by source. */
static inline uint32_t precedes(const dle_key_merge *merge, uint32_t a, uint32_t b) {
  uint64_t head = merge->cursors[a].head, other = merge->cursors[b].head;
  if (head == other) return (uint32_t)precedes_with_equal_head(merge, a, b);
  return (uint32_t)(head < other) ^ merge->reverse;
}

static void sink(dle_key_merge *merge) {
  uint32_t *heap = merge->heap;
  uint32_t size = merge->heap_size, parent = 0, source = heap[0];
  for (uint32_t child; (child = 2 * parent + 1) < size; parent = child) {
    /* Adds the result in place of a branch, which the processor could not predict. */
    if (child + 1 < size) child += precedes(merge, heap[child + 1], heap[child]);
    if (!precedes(merge, heap[child], source)) break;
    heap[parent] = heap[child];
  }
  heap[parent] = source;
}

/* The common prefix of the merge is never longer than that of a stripped block. */
static inline uint64_t head_of(const dle_key_merge *merge, const dle_key_cursor *cursor) {
  const uint8_t *key = cursor->entry + ENTRY;
  size_t length = key_length(cursor->entry);
  if (cursor->stripped == 0) return head_at(key + merge->common, length - merge->common);
  uint32_t led = cursor->stripped - merge->common;
  return led >= 8 ? cursor->lead : cursor->lead | head_at(key, length) >> 8 * led;
}

static void renew_head(const dle_key_merge *merge, dle_key_cursor *cursor) {
  if (cursor->stripped > 0) {
    const uint8_t *prefix = cursor->block + BLOCK_HEADER;
    cursor->lead = head_at(prefix + merge->common, cursor->stripped - merge->common);
  }
  cursor->head = head_of(merge, cursor);
}

static void move_to(const dle_key_merge *merge, dle_key_cursor *cursor, uint32_t place) {
  cursor->place = place;
  cursor->entry = dle_entry_at(cursor, place);
  cursor->head = head_of(merge, cursor);
  /* The hardware prefetcher cannot follow so many sources at once. */
  __builtin_prefetch(merge->reverse ? cursor->entry - 128 : cursor->entry + 128);
}

/* Shortens the common prefix to the part that `key` shares. */
static void share(dle_key_merge *merge, const uint8_t *key, size_t length) {
  if (merge->common == UINT32_MAX) {
    merge->common = length < MAX_COMMON ? (uint32_t)length : MAX_COMMON;
    memcpy(merge->common_bytes, key, merge->common);
  }
  if (length > merge->common) length = merge->common;
  merge->common = common_length(key, merge->common_bytes, length);
}

/* The keys of a block are sorted, so it is enough to look at the first and the last. */
static void share_block(dle_key_merge *merge, const dle_key_cursor *cursor) {
  if (cursor->stripped > 0) {
    share(merge, cursor->block + BLOCK_HEADER, cursor->stripped);
    return;
  }
  const uint8_t *first = dle_entry_at(cursor, 0), *last = dle_entry_at(cursor, cursor->count - 1);
  share(merge, first + ENTRY, key_length(first));
  share(merge, last + ENTRY, key_length(last));
}

/*
 * Shortens the common prefix for a new block. The prefix grows again when the merge has left other
 * keys behind, so it is found anew after about one block of each source.
 */
static void renew_prefix(dle_key_merge *merge, const dle_key_cursor *cursor) {
  uint32_t before = merge->common;
  if (merge->fills++ > merge->heap_size) {
    merge->fills = 0;
    merge->common = UINT32_MAX;
    for (uint32_t at = 0; at < merge->heap_size; at++) {
      share_block(merge, &merge->cursors[merge->heap[at]]);
    }
  }
  share_block(merge, cursor);
  if (merge->common == before) return;
  for (uint32_t at = 0; at < merge->heap_size; at++) {
    renew_head(merge, &merge->cursors[merge->heap[at]]);
  }
}

void dle_key_merge_fill(dle_key_merge *merge, uint32_t source, dle_key_cursor cursor) {
  uint32_t *heap = merge->heap;
  renew_prefix(merge, &cursor);
  cursor.entry = dle_entry_at(&cursor, cursor.place);
  renew_head(merge, &cursor);
  merge->cursors[source] = cursor;
  uint32_t child = merge->heap_size++;
  for (; child > 0; child = (child - 1) / 2) {
    uint32_t parent = heap[(child - 1) / 2];
    if (!precedes(merge, source, parent)) break;
    heap[child] = parent;
  }
  heap[child] = source;
}

int dle_key_merge_advance(dle_key_merge *merge) {
  dle_key_cursor *cursor = dle_key_merge_top(merge);
  uint32_t next = cursor->place + (merge->reverse ? UINT32_MAX : 1);
  int has_more = next < cursor->count;
  if (has_more) move_to(merge, cursor, next);
  else merge->heap[0] = merge->heap[--merge->heap_size];
  if (merge->heap_size > 1) sink(merge);
  return has_more;
}

int dle_key_merge_repeats(dle_key_merge *merge) {
  const dle_key_cursor *cursor = dle_key_merge_top(merge);
  int differs = merge->last_common == merge->common && merge->last_head != cursor->head;
  if (merge->last.rest != NULL && !differs && compare_parts(merge->last, cursor_key(cursor)) == 0) {
    return 1;
  }
  merge->last = cursor_key(cursor);
  merge->last_head = cursor->head;
  merge->last_common = merge->common;
  return 0;
}

void dle_key_merge_keep_last(dle_key_merge *merge) {
  if (merge->last.rest == NULL || merge->last.rest == merge->last_key) return;
  copy_key(merge->last_key, merge->last);
  merge->last = whole_key(merge->last_key, length_of(merge->last));
}
