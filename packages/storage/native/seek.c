#include "seek.h"

/* DISTINCT_BYTES in src/scan/fences.ts. A shorter fence is a whole key. */
enum { SHORTENED_FENCE = 32 };

/* The search in one source. */
typedef struct {
  const dle_table *table;
  dle_guide *guide;
  uint64_t head;
  /* Negative or positive if the wanted key is below or above all keys with the prefix. */
  int side;
  /* The result is between `low` and `low + left`. */
  uint32_t low;
  uint32_t left;
  uint32_t number;
} search;

static inline int side_of(const dle_bound *bound, const uint8_t *prefix, size_t common) {
  size_t same = common_length(bound->key, prefix, bound->length < common ? bound->length : common);
  if (same == common) return 0;
  return same == bound->length ? -1 : bound->key[same] - prefix[same];
}

static inline void aim(search *one, const dle_range *range, const uint8_t *prefix, size_t common) {
  const dle_bound *start = &range->start;
  one->side = start->key == NULL ? (range->reverse ? 1 : -1) : side_of(start, prefix, common);
  one->head = one->side == 0 ? head_at(start->key + common, start->length - common) : 0;
}

/* Returns the fence at which the search continues, once the heads have been compared. */
static uint32_t fence_of(const search *one, const dle_range *range) {
  const dle_table *table = one->table;
  const dle_bound *start = &range->start;
  if (one->side != 0) return one->side < 0 ? 0 : table->count - 1;
  if (table->heads[one->low] != one->head) return one->low;
  uint32_t low = 0;
  for (uint32_t high = one->low + 1; high - low > 1;) {
    uint32_t middle = (low + high) / 2;
    const dle_fence *fence = &table->fences[middle];
    int is_below = table->heads[middle] < one->head ||
                   compare_keys(fence->key, fence->length, start->key, start->length) <= 0;
    if (is_below) low = middle;
    else high = middle;
  }
  const dle_fence *fence = &table->fences[low];
  if (range->reverse || low == 0 || fence->length < SHORTENED_FENCE) return low;
  return side_of(start, fence->key, fence->length) == 0 ? low - 1 : low;
}

/*
 * Moves each search from its table to a child. All take each step together, so that their cache
 * misses overlap. Keeps the searches that have reached another table, and returns their number.
 */
static uint32_t descend(search **searches, uint32_t count, const dle_range *range) {
  uint32_t longest = 0, kept = 0;
  for (uint32_t at = 0; at < count; at++) dle_prefetch(searches[at]->table);
  for (uint32_t at = 0; at < count; at++) {
    search *one = searches[at];
    aim(one, range, one->table->prefix, one->table->common);
    one->low = 0;
    one->left = one->side == 0 ? one->table->count : 1;
    dle_prefetch(&one->table->heads[one->left / 2]);
    if (one->left > longest) longest = one->left;
  }
  for (; longest > 1; longest -= longest / 2) {
    for (uint32_t at = 0; at < count; at++) {
      search *one = searches[at];
      uint32_t half = one->left / 2;
      one->low += half & -(uint32_t)(one->table->heads[one->low + half] <= one->head);
      one->left -= half;
    }
  }
  for (uint32_t at = 0; at < count; at++) {
    search *one = searches[at];
    one->low = fence_of(one, range);
    dle_prefetch(&one->table->fences[one->low].child);
  }
  for (uint32_t at = 0; at < count; at++) {
    search *one = searches[at];
    const dle_fence *fence = &one->table->fences[one->low];
    one->number += fence->start;
    if (one->table->has_tables) {
      one->table = fence->child;
      searches[kept++] = one;
    } else if ((one->guide = fence->child) != NULL) {
      for (int line = 0; line < 3; line++) dle_prefetch((uint8_t *)one->guide + 64 * line);
    }
  }
  return kept;
}

/* Returns how many of the ascending `heads`, at least one, are below `head`. It has no branches. */
static inline uint32_t count_below(const uint32_t *heads, uint32_t count, uint32_t head) {
  uint32_t low = 0;
  for (; count > 1; count -= count / 2) {
    low += count / 2 & -(uint32_t)(heads[low + count / 2] < head);
  }
  return low + (heads[low] < head);
}

/* Narrows a search to one step of its guide, and requests the heads of that step. */
static inline void enter(search *one, const dle_range *range) {
  dle_guide *guide = one->guide;
  if (!guide->is_used) guide->is_used = 1;
  aim(one, range, guide->rest, guide->common);
  uint32_t steps = dle_guide_steps(guide->count);
  uint32_t below = count_below(dle_step_heads(guide), steps, one->head >> 32);
  one->low = (below - (below > 0)) * GUIDE_STEP;
  one->left = guide->count - one->low < GUIDE_STEP ? guide->count - one->low : GUIDE_STEP;
  dle_prefetch(dle_guide_heads(guide) + one->low);
  dle_prefetch(dle_guide_heads(guide) + one->low + one->left);
}

/* Moves to the first head that is not too low. Returns whether its key has to be compared. */
static inline int narrow(search *one) {
  const uint32_t *heads = dle_guide_heads(one->guide), head = one->head >> 32;
  one->low += count_below(heads + one->low, one->left, head);
  return one->side == 0 && one->low < one->guide->count && heads[one->low] == head;
}

static inline const uint8_t *place_of(const dle_guide *guide, uint32_t place) {
  return guide->block + guide->places + PLACE * place;
}

static inline void request_entry(const dle_guide *guide, uint32_t place) {
  const uint8_t *entry = guide->block + read16(place_of(guide, place)) * PLACE_STEP;
  dle_prefetch(entry);
  dle_prefetch(entry + 63);
}

/* Returns the number of entries of the block below the point at which the range starts. */
static inline uint32_t entries_below(const search *one, const dle_range *range) {
  const dle_guide *guide = one->guide;
  if (one->side != 0) return one->side < 0 ? 0 : guide->count;
  const uint32_t *heads = dle_guide_heads(guide), head = one->head >> 32;
  uint32_t low = one->low, equal = 0;
  while (low + equal < guide->count && heads[low + equal] == head) equal = 2 * equal + 1;
  const dle_bound *start = &range->start;
  for (uint32_t high = low + equal < guide->count ? low + equal : guide->count; low < high;) {
    dle_key_cursor cursor = dle_guided_cursor(guide, (low + high) / 2);
    const uint8_t *entry = dle_entry_at(&cursor, cursor.place);
    int order = compare_keys(entry + ENTRY, key_length(entry), start->key + cursor.stripped,
                             start->length - cursor.stripped);
    if (order < 0 || (order == 0 && start->is_inclusive == range->reverse)) low = cursor.place + 1;
    else high = cursor.place;
  }
  return low;
}

/* Whether the head of an entry shows that the range ends before it. */
static inline int is_beyond(const dle_guide *guide, uint32_t place, const dle_range *range) {
  const dle_bound *end = &range->end;
  if (end->key == NULL) return 0;
  int64_t side = side_of(end, guide->rest, guide->common);
  if (side == 0) {
    int64_t head = head_at(end->key + guide->common, end->length - guide->common) >> 32;
    side = head - dle_guide_heads(guide)[place];
  }
  return range->reverse ? side > 0 : side < 0;
}

static dle_guide *guide_at(const dle_table *table, uint32_t number) {
  if (!table->has_tables) return table->fences[number].child;
  uint32_t low = 0;
  for (uint32_t left = table->count; left > 1; left -= left / 2) {
    if (table->fences[low + left / 2].start <= number) low += left / 2;
  }
  return guide_at(table->fences[low].child, number - table->fences[low].start);
}

/* Sets `low` to the first entry of the range, perhaps in a later block. Returns 0 without one. */
static inline int settle(search *one, const dle_table *source, const dle_range *range) {
  while (one->guide != NULL) {
    one->low = entries_below(one, range) - range->reverse;
    if (one->low < one->guide->count) return !is_beyond(one->guide, one->low, range);
    one->number += range->reverse ? -1 : 1;
    if (one->number >= source->blocks) return 0;
    one->guide = guide_at(source, one->number);
    if (one->guide == NULL) break;
    enter(one, range);
    narrow(one);
  }
  return 1;
}

uint32_t dle_seek(const dle_table *const *sources, uint32_t count, const dle_range *range,
                  dle_start *starts) {
  search all[DLE_SEEK_GROUP], *descending[DLE_SEEK_GROUP], *tied[DLE_SEEK_GROUP];
  for (uint32_t at = 0; at < count; at++) {
    all[at] = (search){.table = sources[at]};
    descending[at] = &all[at];
  }
  for (uint32_t left = count; left > 0;) left = descend(descending, left, range);
  for (uint32_t at = 0; at < count; at++) {
    if (all[at].guide != NULL) enter(&all[at], range);
  }
  uint32_t ties = 0, found = 0;
  for (uint32_t at = 0; at < count; at++) {
    if (all[at].guide == NULL || !narrow(&all[at])) continue;
    dle_prefetch(place_of(all[at].guide, all[at].low));
    tied[ties++] = &all[at];
  }
  for (uint32_t at = 0; at < ties; at++) request_entry(tied[at]->guide, tied[at]->low);
  for (uint32_t at = 0; at < count; at++) {
    if (!settle(&all[at], sources[at], range)) continue;
    const dle_guide *guide = all[at].guide;
    if (guide != NULL) dle_prefetch(place_of(guide, all[at].low));
    starts[found++] = (dle_start){guide, at, all[at].number, all[at].low};
  }
  for (uint32_t at = 0; at < found; at++) {
    if (starts[at].guide != NULL) request_entry(starts[at].guide, starts[at].place);
  }
  return found;
}
