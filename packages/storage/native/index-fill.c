/* Adds keys to the key index: the puts of the log, and the merged keys of key files. */
#include <stdlib.h>
#include <string.h>

#include "lookup.h"

/* Number of puts that are hashed, and whose buckets are prefetched, before the first is applied. */
enum { PUT_GROUP = 64 };

typedef struct {
  const uint8_t *key;
  size_t key_length;
  uint32_t offset;
  uint32_t bytes;
  uint32_t hash;
  /* Offset of the next record in the argument. */
  uint32_t next;
} pending_put;

/* Hashes the keys of a group, and loads their buckets and the records found there. */
static void prefetch_group(dle_index *index, pending_put *puts, int count) {
  for (int put = 0; put < count; put++) {
    puts[put].hash = dle_hash(index, puts[put].key, puts[put].key_length);
    dle_prefetch_buckets(index, puts[put].hash);
  }
  /* Loads overlap best in a loop that does nothing else. */
  const uint8_t *records[2 * PUT_GROUP];
  int found = 0;
  for (int put = 0; put < count; put++) {
    dle_search search = dle_search_begin(index, puts[put].hash);
    for (uint32_t *entry; found < 2 * PUT_GROUP && (entry = dle_search_next(&search)) != NULL;) {
      size_t available;
      records[found] = dle_entry_record(index, entry, &available);
      if (records[found] != NULL) found++;
      else dle_request_head(index, entry);
    }
  }
  for (int at = 0; at < found; at++) {
    dle_touch(records[at]);
    dle_prefetch(records[at] + 63);
  }
}

/* Returns the number of applied puts. It is lower if TypeScript has to apply the next one. */
static int put_group(dle_index *index, pending_put *puts, int count, uint32_t slot,
                     uint32_t *added) {
  prefetch_group(index, puts, count);
  for (int put = 0; put < count; put++) {
    int outcome = dle_put(index, puts[put].hash, puts[put].key, puts[put].key_length, slot,
                          puts[put].offset, puts[put].bytes);
    if (outcome == DLE_ASK) return put;
    *added += (uint32_t)outcome;
  }
  return count;
}

/*
 * Reads the put at `from` and returns its end. Returns 0 if the record is not a put. TypeScript has
 * written or verified the record, but its length is checked anyway.
 */
static uint32_t read_put(const uint8_t *bytes, uint32_t from, uint32_t to, pending_put *put) {
  const uint8_t *at = bytes + from;
  if (to - from < RECORD_HEADER || at[3] != RECORD_PUT) return 0;
  put->key = at + RECORD_HEADER;
  put->key_length = read16(at + 6);
  put->offset = from;
  size_t length = record_bytes(put->key_length, read32(at + 8));
  put->bytes = (uint32_t)length;
  return length > to - from ? 0 : from + (uint32_t)length;
}

/* Reads up to PUT_GROUP puts from `from` on, and returns their number. */
static int read_group(const uint8_t *bytes, uint32_t from, uint32_t to, pending_put *puts) {
  int count = 0;
  for (uint32_t at = from; count < PUT_GROUP && at < to; count++) {
    at = read_put(bytes, at, to, &puts[count]);
    if (at == 0) break;
    puts[count].next = at;
  }
  return count;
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
  pending_put puts[PUT_GROUP];
  for (uint32_t from = 0;; from = puts[PUT_GROUP - 1].next) {
    int count = read_group(bytes, from, to, puts);
    prefetch_group(&self->index, puts, count);
    if (count < PUT_GROUP) return NULL;
  }
}

/* putRecords(bytes, from, to, slot, shift), see src/native/lookup.ts. */
napi_value dle_put_records(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  dle_lookup *self = dle_begin(env, info, 5, arguments);
  uint8_t *bytes;
  size_t length;
  uint32_t numbers[3];
  int32_t shift;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &bytes, &length)) return NULL;
  for (int at = 0; at < 3; at++) {
    if (!dle_number_of(env, arguments[at + 1], &numbers[at])) return NULL;
  }
  if (napi_get_value_int32(env, arguments[4], &shift) != napi_ok) return NULL;
  uint32_t from = numbers[0], to = numbers[1], slot = numbers[2], added = 0;
  if (to > length || self->index.page_table == NULL) to = from;
  while (from < to) {
    pending_put puts[PUT_GROUP];
    int count = read_group(bytes, from, to, puts);
    for (int put = 0; put < count; put++) puts[put].offset += (uint32_t)shift;
    int done = put_group(&self->index, puts, count, slot, &added);
    if (done > 0) from = puts[done - 1].next;
    if (done < PUT_GROUP) break;
  }
  self->results[0] = added;
  return dle_integer(env, (int32_t)from);
}

enum {
  /* Results of runMerge. */
  MERGE_DONE = -1,
  MERGE_SPLIT = -2,
  /*
   * Keys wait in bins, by the first bits of their hashes. The keys of one bin go to a small part of
   * the index. In a large index, each key would otherwise wait for the translation of its address.
   */
  BIN_BITS = 8,
  BINS = 1 << BIN_BITS,
  /* The bins grow with the page table, within these limits. */
  MIN_BIN_KEYS = 64,
  MAX_BIN_KEYS = 8192,
  /* Distance between bins. With a power of two, their ends would share a few sets of the cache. */
  BIN_STEP = MAX_BIN_KEYS + 16,
  /* Distance between the key whose bucket is prefetched and the key that is added. */
  AHEAD = 16,
};

typedef struct {
  uint32_t hash;
  uint32_t slot;
  uint32_t offset;
} pending_key;

typedef struct {
  uint32_t count;
  pending_key *keys;
} bin;

/* A merge of key files that fills an empty index. */
struct dle_merge {
  dle_key_merge keys;
  uint32_t sources;
  /* The bin that is being emptied, or NULL. */
  bin *emptying;
  bin bins[BINS];
  /* Memory of `keys`, and then of the bins. The system provides it only where it is used. */
  uint64_t memory[];
};

/* Adds the keys of a bin, from the last one on. Returns 0 if the page of the next key is full. */
static int empty_bin(bin *bin, dle_index *index, uint32_t *added) {
  for (; bin->count > 0; bin->count--) {
    const pending_key *key = &bin->keys[bin->count - 1];
    if (bin->count > AHEAD) dle_prefetch_buckets(index, key[-AHEAD].hash);
    if (!dle_add(index, key->hash, key->slot, key->offset)) return 0;
    ++*added;
  }
  return 1;
}

/* Takes the current entry of the merge if it is the newest record of its key. */
static void take(struct dle_merge *merge, dle_index *index) {
  if (dle_key_merge_repeats(&merge->keys)) return;
  const dle_key_cursor *cursor = dle_key_merge_top(&merge->keys);
  const uint8_t *entry = cursor->entry;
  double bytes = (double)record_bytes(key_length(entry), value_length(entry));
  if (entry[ENTRY_KIND] != RECORD_PUT) {
    index->live[MAX_SLOTS + cursor->slot] += bytes;
    return;
  }
  index->live[cursor->slot] += bytes;
  uint32_t hash = dle_hash(index, entry + ENTRY, key_length(entry));
  bin *bin = &merge->bins[hash >> (32 - BIN_BITS)];
  bin->keys[bin->count++] = (pending_key){hash, cursor->slot, read32(entry) * OFFSET_STEP};
  __builtin_prefetch(&bin->keys[bin->count + 8], 1);
  uint32_t enough = MIN_BIN_KEYS + (1u << index->depth);
  if (bin->count >= enough || bin->count == MAX_BIN_KEYS) merge->emptying = bin;
}

/* Returns the source that needs its next block, MERGE_DONE, or MERGE_SPLIT for the key of `hash`. */
static int32_t run_merge(struct dle_merge *merge, dle_index *index, uint32_t *added,
                         uint32_t *hash) {
  for (int last = 0;;) {
    bin *bin = merge->emptying;
    if (bin != NULL && !empty_bin(bin, index, added)) {
      *hash = bin->keys[bin->count - 1].hash;
      return MERGE_SPLIT;
    }
    merge->emptying = NULL;
    if (merge->keys.heap_size == 0) {
      if (last == BINS) return MERGE_DONE;
      merge->emptying = &merge->bins[last++];
      continue;
    }
    uint32_t source = dle_key_merge_source(&merge->keys);
    take(merge, index);
    if (dle_key_merge_advance(&merge->keys)) continue;
    dle_key_merge_keep_last(&merge->keys);
    return (int32_t)source;
  }
}

/* beginMerge(sources), see src/native/lookup.ts. */
napi_value dle_begin_merge(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  dle_lookup *self = dle_begin(env, info, 1, arguments);
  uint32_t sources;
  if (self == NULL || !dle_number_of(env, arguments[0], &sources)) return NULL;
  free(self->merge);
  self->merge = NULL;
  if (sources == 0) return NULL;
  size_t used = sizeof *self->merge + dle_key_merge_size(sources);
  self->merge = malloc(used + BINS * BIN_STEP * sizeof(pending_key));
  if (self->merge == NULL) {
    napi_throw_error(env, NULL, "out of memory");
    return NULL;
  }
  memset(self->merge, 0, used);
  pending_key *keys = (pending_key *)((uint8_t *)self->merge + used);
  for (int at = 0; at < BINS; at++) self->merge->bins[at].keys = keys + at * BIN_STEP;
  self->merge->sources = sources;
  dle_key_merge_begin(&self->merge->keys, self->merge->memory, sources, 0);
  return NULL;
}

/* fillMerge(source, block, count, slot, firstIndex), see src/native/lookup.ts. */
napi_value dle_fill_merge(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  dle_lookup *self = dle_begin(env, info, 5, arguments);
  if (self == NULL) return NULL;
  struct dle_merge *merge = self->merge;
  uint32_t source;
  dle_key_cursor cursor;
  if (merge == NULL || merge->keys.heap_size == merge->sources) {
    napi_throw_error(env, NULL, "no merge needs a block");
  } else if (dle_cursor_of(env, arguments, merge->sources, &source, &cursor)) {
    dle_key_merge_fill(&merge->keys, source, cursor);
  }
  return NULL;
}

/* runMerge(), see src/native/lookup.ts. */
napi_value dle_run_merge(napi_env env, napi_callback_info info) {
  dle_lookup *self = dle_begin(env, info, 0, NULL);
  if (self == NULL || self->merge == NULL || self->index.page_table == NULL) {
    napi_throw_error(env, NULL, "no merge has begun");
    return NULL;
  }
  self->results[0] = 0;
  return dle_integer(env, run_merge(self->merge, &self->index, &self->results[0],
                                    &self->results[1]));
}
