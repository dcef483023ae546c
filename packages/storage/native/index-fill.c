/* Fills the key index with the merged keys of hint files. */
#include <stdlib.h>
#include <string.h>

#include "calls.h"
#include "lookup.h"

enum {
  /* Results of runMerge. */
  MERGE_DONE = -1,
  MERGE_SPLIT = -2,
  /*
   * Keys are collected in bins by the first bits of their hashes, so that the keys of one bin go to
   * a small part of the index. In a large index, each key would otherwise cause a TLB miss.
   */
  BIN_BITS = 8,
  BINS = 1 << BIN_BITS,
  /* The bins grow with the page table, within these limits. */
  MIN_BIN_KEYS = 64,
  MAX_BIN_KEYS = 8192,
  /*
   * The distance between bins. It is not a power of two, because the ends of all bins would then
   * compete for a few sets of the CPU cache.
   */
  BIN_STEP = MAX_BIN_KEYS + 16,
  /* The bucket of a key is prefetched this many keys before the key is added. */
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

/* A merge of hint files that fills an empty index. */
struct dle_merge {
  dle_key_merge keys;
  uint32_t sources;
  /* The bin that is being emptied, or NULL. */
  bin *emptying;
  bin bins[BINS];
  /*
   * The memory of `keys`, followed by that of the bins. Pages that are never touched cost nothing.
   */
  uint64_t memory[];
};

/*
 * Adds the keys of a bin to the index, last key first. Returns 0 if the index page of a key is
 * full.
 */
static int empty_bin(bin *bin, dle_index *index, uint32_t *added) {
  for (; bin->count > 0; bin->count--) {
    const pending_key *key = &bin->keys[bin->count - 1];
    if (bin->count > 4 * AHEAD) dle_prefetch(key - 4 * AHEAD);
    if (bin->count > AHEAD) dle_prefetch_buckets(index, key[-AHEAD].hash);
    if (!dle_add(index, key->hash, key->slot, key->offset)) return 0;
    ++*added;
  }
  return 1;
}

/* Takes the current entry of the merge if it is the newest record of its key. */
static void take(struct dle_merge *merge, dle_index *index) {
  const dle_key_cursor *cursor = dle_key_merge_top(&merge->keys);
  const uint8_t *entry = cursor->entry;
  if (dle_key_merge_repeats(&merge->keys)) {
    /* The block belongs to this merge alone. TypeScript counts the puts that remain in it. */
    ((uint8_t *)entry)[ENTRY_KIND] = 0;
    return;
  }
  double bytes = stored_bytes(entry);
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

/*
 * Merges until it has to stop. Returns the number of the source that needs its next block,
 * MERGE_DONE, or MERGE_SPLIT if the index page for `hash` is full.
 */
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
