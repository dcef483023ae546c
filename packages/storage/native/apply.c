/*
 * Applies the puts and deletes of the log to the key index. Each change reads a bucket and the old
 * record of its key. These are prefetched for a whole group of changes, so that the cache misses
 * overlap.
 */
#include "calls.h"
#include "lookup.h"

enum { GROUP = 64 };

/* A put or a delete. */
typedef struct {
  const uint8_t *key;
  uint32_t key_length;
  uint32_t hash;
  /* Offset and size of the record in the batch. */
  uint32_t offset;
  uint32_t bytes;
  int is_put;
} change;

/*
 * Reads up to GROUP changes from `from` on, and returns their number. Stops at a record of another
 * kind. TypeScript has written or verified the records, but their lengths are checked anyway.
 */
static int read_group(const uint8_t *bytes, uint32_t from, uint32_t to, change *changes) {
  int count = 0;
  while (count < GROUP && to - from >= RECORD_HEADER) {
    const uint8_t *at = bytes + from;
    uint32_t key_length = read16(at + 6);
    size_t length = record_bytes(key_length, read32(at + 8));
    if ((at[3] != RECORD_PUT && at[3] != RECORD_DELETE) || length > to - from) break;
    changes[count++] =
        (change){at + RECORD_HEADER, key_length, 0, from, (uint32_t)length, at[3] == RECORD_PUT};
    from += (uint32_t)length;
  }
  return count;
}

/* Hashes the keys of a group, and prefetches their buckets. */
static void hash_group(const dle_index *index, change *changes, int count) {
  for (change *one = changes; one < changes + count; one++) {
    one->hash = dle_hash(index, one->key, one->key_length);
    dle_prefetch_buckets(index, one->hash);
  }
}

/* Hashes the keys of a group, and loads their buckets and old records into the CPU cache. */
static void touch_group(const dle_index *index, change *changes, int count) {
  hash_group(index, changes, count);
  const uint8_t *records[2 * GROUP];
  int found = 0;
  for (change *one = changes; one < changes + count; one++) {
    dle_search search = dle_search_begin(index, one->hash);
    for (uint32_t *entry; found < 2 * GROUP && (entry = dle_search_next(&search)) != NULL;) {
      size_t available;
      records[found] = dle_entry_record(index, entry, &available);
      if (records[found] != NULL) found++;
      else dle_request_head(index, entry);
    }
  }
  /* Cache misses overlap best in a loop that does nothing else. */
  for (int at = 0; at < found; at++) {
    dle_touch(records[at]);
    dle_prefetch(records[at] + 63);
  }
}

/* touchRecords(bytes, to), see src/native/lookup.ts. */
napi_value dle_touch_records(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  dle_lookup *self = dle_begin(env, info, 2, arguments);
  uint8_t *bytes;
  size_t length;
  uint32_t to;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &bytes, &length)) return NULL;
  if (!dle_number_of(env, arguments[1], &to)) return NULL;
  if (to > length || self->index.page_table == NULL) return NULL;
  change changes[GROUP];
  for (uint32_t from = 0;; from = changes[GROUP - 1].offset + changes[GROUP - 1].bytes) {
    int count = read_group(bytes, from, to, changes);
    touch_group(&self->index, changes, count);
    if (count < GROUP) return NULL;
  }
}

/* findColdChange(bytes, from, to), see src/native/lookup.ts. */
napi_value dle_find_cold_change(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  dle_lookup *self = dle_begin(env, info, 3, arguments);
  uint8_t *bytes;
  size_t length;
  uint32_t from, to;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &bytes, &length)) return NULL;
  if (!dle_number_of(env, arguments[1], &from)) return NULL;
  if (!dle_number_of(env, arguments[2], &to)) return NULL;
  const dle_index *index = &self->index;
  if (to > length || from > to || index->page_table == NULL) to = from;
  dle_look look = dle_look_now(index);
  for (int count = GROUP; count == GROUP;) {
    change changes[GROUP];
    count = read_group(bytes, from, to, changes);
    if (count > 0) from = changes[count - 1].offset + changes[count - 1].bytes;
    hash_group(index, changes, count);
    for (const change *one = changes; one < changes + count; one++) {
      if (dle_has_heads(index, one->hash, one->key_length, look)) continue;
      return dle_integer(env, (int32_t)one->offset);
    }
  }
  return dle_integer(env, (int32_t)from);
}

/* The arguments and the results of applyRecords. */
typedef struct {
  uint32_t slot;
  uint32_t shift;
  uint32_t added;
  /* Offsets of the records that have added or removed a key. */
  uint32_t *counted;
  uint32_t count;
} run;

/* Returns 0 if TypeScript has to apply the change. */
static int apply(dle_index *index, const change *one, run *run) {
  int existed = one->is_put ? dle_put(index, one->hash, one->key, one->key_length, run->slot,
                                      one->offset + run->shift, one->bytes)
                            : dle_delete(index, one->hash, one->key, one->key_length, run->slot,
                                         one->bytes);
  if (existed == DLE_ASK) return 0;
  if (one->is_put == !!existed) return 1;
  run->added += one->is_put;
  run->counted[run->count++] = one->offset;
  return 1;
}

/* applyRecords(bytes, from, to, slot, shift, counted), see src/native/lookup.ts. */
napi_value dle_apply_records(napi_env env, napi_callback_info info) {
  napi_value arguments[6];
  dle_lookup *self = dle_begin(env, info, 6, arguments);
  uint8_t *bytes;
  size_t length, room;
  uint32_t from, to;
  run run = {0};
  if (self == NULL || !dle_bytes_of(env, arguments[0], &bytes, &length)) return NULL;
  /* A negative shift is read as an unsigned number. Adding it wraps around to the right offset. */
  uint32_t *numbers[] = {&from, &to, &run.slot, &run.shift};
  for (int at = 0; at < 4; at++) {
    if (!dle_number_of(env, arguments[at + 1], numbers[at])) return NULL;
  }
  if (!dle_column_of(env, arguments[5], &run.counted, &room)) return NULL;
  if (to > length || from > to || self->index.page_table == NULL) to = from;
  dle_note_written(dle_map_at(&self->index, run.slot), from + run.shift, to + run.shift);
  for (int done = GROUP; done == GROUP && run.count + GROUP <= room;) {
    change changes[GROUP];
    int count = read_group(bytes, from, to, changes);
    touch_group(&self->index, changes, count);
    for (done = 0; done < count && apply(&self->index, &changes[done], &run); done++) {
      from += changes[done].bytes;
    }
  }
  self->results[0] = run.added;
  self->results[1] = run.count;
  return dle_integer(env, (int32_t)from);
}
