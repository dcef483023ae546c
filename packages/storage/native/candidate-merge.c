/*
 * Merges the keys of the inputs of a compaction into the columns of a CandidateBatch.
 * src/native/native-binding.ts describes the functions.
 */
#include <stdlib.h>

#include "calls.h"
#include "lookup.h"

/* Results of stop(), besides the number of a source. */
enum { MERGE_DONE = -1, BATCH_FULL = -2 };

typedef struct {
  dle_shared shared;
  uint32_t seed_low;
  uint32_t seed_high;
  uint32_t sources;
  /* Why the last call of collect() has stopped. */
  int32_t stop;
  dle_key_merge merge;
  /* Memory of `merge`. */
  uint64_t memory[];
} candidate_merge;

typedef struct {
  uint32_t count;
  double *positions;
  uint32_t *lengths;
  uint32_t *stored_bytes;
  double *indexes;
  uint8_t *keys;
  uint32_t *key_ends;
  uint32_t *hashes;
  uint8_t *kinds;
  /* How many records fit into the columns, and the size of `keys` in bytes. */
  size_t capacity;
  size_t key_bytes;
} candidate_columns;

static size_t used_key_bytes(const candidate_columns *columns) {
  return columns->count == 0 ? 0 : columns->key_ends[columns->count - 1];
}

/* Appends the current entry of a source to the columns. */
static void add(const candidate_merge *self, candidate_columns *columns,
                const dle_key_cursor *cursor) {
  const uint8_t *entry = cursor->entry;
  uint32_t at = columns->count;
  size_t length = key_length(entry), start = used_key_bytes(columns);
  memcpy(columns->keys + start, entry + ENTRY, length);
  columns->key_ends[at] = (uint32_t)(start + length);
  columns->positions[at] = (double)((uint64_t)cursor->slot << OFFSET_BITS | read32(entry));
  columns->lengths[at] = (uint32_t)record_bytes(length, value_length(entry));
  columns->stored_bytes[at] = stored_bytes(entry);
  columns->indexes[at] = (double)cursor_index(cursor);
  columns->hashes[at] = dle_hash_key(self->seed_low, self->seed_high, entry + ENTRY, length);
  columns->kinds[at] = entry[ENTRY_KIND];
  columns->count++;
}

static int32_t run(candidate_merge *self, candidate_columns *columns) {
  while (self->merge.heap_size > 0) {
    const dle_key_cursor *cursor = dle_key_merge_top(&self->merge);
    size_t key_end = used_key_bytes(columns) + key_length(cursor->entry);
    if (columns->count >= columns->capacity || key_end > columns->key_bytes) return BATCH_FULL;
    if (!dle_key_merge_repeats(&self->merge)) add(self, columns, cursor);
    uint32_t source = dle_key_merge_source(&self->merge);
    if (!dle_key_merge_advance(&self->merge)) return (int32_t)source;
  }
  return MERGE_DONE;
}

/* collect(count, positions, lengths, indexes, keyEnds, hashes, kinds, storedBytes, keys) */
static napi_value collect(napi_env env, napi_callback_info info) {
  napi_value arguments[9];
  candidate_merge *self = dle_begin(env, info, 9, arguments);
  candidate_columns columns = {.capacity = SIZE_MAX};
  size_t sizes[7];
  if (self == NULL || !dle_number_of(env, arguments[0], &columns.count) ||
      !dle_column_of(env, arguments[1], &columns.positions, &sizes[0]) ||
      !dle_column_of(env, arguments[2], &columns.lengths, &sizes[1]) ||
      !dle_column_of(env, arguments[3], &columns.indexes, &sizes[2]) ||
      !dle_column_of(env, arguments[4], &columns.key_ends, &sizes[3]) ||
      !dle_column_of(env, arguments[5], &columns.hashes, &sizes[4]) ||
      !dle_column_of(env, arguments[6], &columns.kinds, &sizes[5]) ||
      !dle_column_of(env, arguments[7], &columns.stored_bytes, &sizes[6]) ||
      !dle_column_of(env, arguments[8], &columns.keys, &columns.key_bytes)) {
    return NULL;
  }
  for (int at = 0; at < 7; at++) {
    if (sizes[at] < columns.capacity) columns.capacity = sizes[at];
  }
  self->stop = run(self, &columns);
  dle_key_merge_keep_last(&self->merge);
  return dle_integer(env, (int32_t)columns.count);
}

/* stop() */
static napi_value stop(napi_env env, napi_callback_info info) {
  const candidate_merge *self = dle_begin(env, info, 0, NULL);
  return self == NULL ? NULL : dle_integer(env, self->stop);
}

/* fill(source, block, count, slot, firstIndex) */
static napi_value fill(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  candidate_merge *self = dle_begin(env, info, 5, arguments);
  uint32_t source;
  dle_key_cursor cursor;
  if (self == NULL || !dle_cursor_of(env, arguments, self->sources, &source, &cursor)) return NULL;
  if (self->merge.heap_size < self->sources) dle_key_merge_fill(&self->merge, source, cursor);
  else napi_throw_error(env, NULL, "no source needs a block");
  return NULL;
}

static void finalize(napi_env env, void *data) {
  (void)env;
  free(data);
}

/* createCandidateMerge(sources, seedLow, seedHigh) */
napi_value dle_create_candidate_merge(napi_env env, napi_callback_info info) {
  static const dle_function functions[] = {{"fill", fill}, {"collect", collect}, {"stop", stop}};
  napi_value arguments[3];
  uint32_t numbers[3];
  size_t given = 3;
  napi_get_cb_info(env, info, &given, arguments, NULL, NULL);
  for (size_t at = 0; at < 3; at++) {
    if (given <= at || !dle_number_of(env, arguments[at], &numbers[at])) return NULL;
  }
  candidate_merge *self = calloc(1, sizeof *self + dle_key_merge_size(numbers[0]));
  if (self == NULL) {
    napi_throw_error(env, NULL, "out of memory");
    return NULL;
  }
  self->sources = numbers[0];
  self->seed_low = numbers[1];
  self->seed_high = numbers[2];
  dle_key_merge_begin(&self->merge, self->memory, self->sources, 0);
  return dle_object_of(env, functions, sizeof functions / sizeof functions[0], &self->shared,
                       finalize);
}
