/*
 * Updates the index after a compaction, for many records at a time (src/compaction/relocation.ts).
 */
#include "calls.h"
#include "lookup.h"

/* Number of keys whose buckets are prefetched together. */
enum { GROUP = 32 };

#define HIGH_SLOT_MASK ((1u << HIGH_SLOT_BITS) - 1)

/* Reads arguments that are typed arrays. `least` receives the length of the shortest one. */
static int columns(napi_env env, napi_value *arguments, int count, void **numbers, size_t *least) {
  *least = SIZE_MAX;
  for (int at = 0; at < count; at++) {
    size_t length;
    if (!dle_bytes_of(env, arguments[at], (uint8_t **)&numbers[at], &length)) return 0;
    if (length < *least) *least = length;
  }
  return 1;
}

static void fetch_group(const dle_index *index, const uint32_t *hashes, size_t count) {
  for (size_t at = 0; at < count && at < GROUP; at++) {
    dle_prefetch(dle_home_bucket(index, hashes[at]));
  }
}

/* Returns the entry with this position, or NULL. */
static uint32_t *find_entry(const dle_index *index, uint32_t hash, double position) {
  uint64_t wanted = (uint64_t)position;
  dle_search search = dle_search_begin(index, hash);
  for (uint32_t *entry; (entry = dle_search_next(&search)) != NULL;) {
    if (entry[0] == (uint32_t)wanted && (entry[1] & HIGH_SLOT_MASK) == wanted >> 32) return entry;
  }
  return NULL;
}

/* areLive(hashes, positions, live, count), see src/native/lookup.ts. */
napi_value dle_are_live(napi_env env, napi_callback_info info) {
  napi_value arguments[4];
  dle_lookup *self = dle_begin(env, info, 4, arguments);
  void *numbers[3];
  size_t least;
  uint32_t count;
  if (self == NULL || !columns(env, arguments, 3, numbers, &least)) return NULL;
  if (!dle_number_of(env, arguments[3], &count) || self->released) return NULL;
  const uint32_t *hashes = numbers[0];
  const double *positions = numbers[1];
  uint8_t *live = numbers[2];
  if (count > least) count = (uint32_t)least;
  for (uint32_t at = 0; at < count; at++) {
    if (at % GROUP == 0) fetch_group(&self->index, hashes + at, count - at);
    live[at] = find_entry(&self->index, hashes[at], positions[at]) != NULL;
  }
  return NULL;
}

/* move(hashes, from, to, oldBytes, newBytes, count), see src/native/lookup.ts. */
napi_value dle_move(napi_env env, napi_callback_info info) {
  napi_value arguments[6];
  dle_lookup *self = dle_begin(env, info, 6, arguments);
  void *numbers[5];
  size_t least;
  uint32_t end;
  if (self == NULL || !columns(env, arguments, 5, numbers, &least)) return NULL;
  if (!dle_number_of(env, arguments[5], &end) || self->released) return NULL;
  const uint32_t *hashes = numbers[0], *old_bytes = numbers[3], *new_bytes = numbers[4];
  const double *from = numbers[1], *to = numbers[2];
  dle_index *index = &self->index;
  if (end > least) end = (uint32_t)least;
  for (uint32_t at = 0; at < end; at++) {
    if (at % GROUP == 0) fetch_group(index, hashes + at, end - at);
    uint32_t *entry = find_entry(index, hashes[at], from[at]);
    if (entry == NULL) continue;
    uint64_t target = (uint64_t)to[at];
    index->live[dle_entry_slot(entry)] -= old_bytes[at];
    entry[0] = (uint32_t)target;
    entry[1] = (entry[1] & ~HIGH_SLOT_MASK) | (uint32_t)(target >> 32);
    index->live[dle_entry_slot(entry)] += new_bytes[at];
  }
  return NULL;
}
