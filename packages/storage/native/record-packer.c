/*
 * Packs the keys of sorted records into the blocks of a hint file, while the records are written.
 * src/native/native-binding.ts describes the functions.
 */
#include <stdlib.h>

#include "calls.h"
#include "index.h"
#include "pack.h"

/* In `results`, the highest log index so far comes after the results of the block. */
enum { HIGHEST_INDEX = DLE_PACK_RESULTS, RESULTS };

typedef struct {
  dle_shared shared;
  double *results;
  napi_ref results_reference;
  dle_packer packer;
  /* A copy of the last key, because the caller reuses the memory of the records. */
  uint8_t last_key[MAX_KEY];
} record_packer;

/* Returns the offset of the first record that does not fit into the block, or is invalid. */
static size_t add_records(record_packer *self, const uint8_t *records, size_t at, size_t end,
                          uint64_t offset, uint64_t first_index) {
  for (dle_record record; at < end; at += record.bytes) {
    if (!dle_parse_record(records + at, end - at, &record)) break;
    if (record.key_length > MAX_KEY || record.value_length > MAX_VALUE) break;
    if (record.bytes > end - at || record.bytes < record.value - (records + at)) break;
    if (record.index < first_index) break;
    dle_run_entry entry = {
        .key = record.key,
        .key_length = record.key_length,
        .index = record.index - first_index,
        .place_of_record = (uint32_t)((offset + at) / OFFSET_STEP),
        .length_and_kind = length_and_kind_of(record.value_length, record.kind),
        .stored_bytes = record.bytes,
    };
    if (!dle_pack_add(&self->packer, &entry)) break;
    double index = (double)record.index;
    if (index > self->results[HIGHEST_INDEX]) self->results[HIGHEST_INDEX] = index;
  }
  return at;
}

/* add(target, records, from, offset, firstIndex) */
static napi_value add(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  record_packer *self = dle_begin(env, info, 5, arguments);
  uint8_t *target, *records;
  size_t size, length;
  uint32_t from, offset;
  int64_t first_index;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &target, &size)) return NULL;
  if (!dle_bytes_of(env, arguments[1], &records, &length)) return NULL;
  if (!dle_number_of(env, arguments[2], &from)) return NULL;
  if (!dle_number_of(env, arguments[3], &offset)) return NULL;
  if (napi_get_value_int64(env, arguments[4], &first_index) != napi_ok) return NULL;
  if (size < PACKED_BLOCK || from > length) {
    napi_throw_range_error(env, NULL, "the block is too short, or there are no records");
    return NULL;
  }
  dle_packer *packer = &self->packer;
  if (packer->count == 0) dle_pack_begin(packer, target, size);
  packer->target = target;
  packer->size = size;
  size_t end = add_records(self, records, from, length, offset, (uint64_t)first_index);
  if (packer->count > 0 && packer->key != self->last_key) {
    memcpy(self->last_key, packer->key, packer->key_length);
    packer->key = self->last_key;
  }
  dle_pack_results(packer, self->results);
  return dle_integer(env, (int32_t)end);
}

/* next() */
static napi_value next(napi_env env, napi_callback_info info) {
  record_packer *self = dle_begin(env, info, 0, NULL);
  if (self != NULL) self->packer.count = 0;
  return NULL;
}

static void finalize(napi_env env, void *data) {
  record_packer *self = data;
  napi_delete_reference(env, self->results_reference);
  free(self);
}

/* createRecordPacker(results) */
napi_value dle_create_record_packer(napi_env env, napi_callback_info info) {
  static const dle_function functions[] = {{"add", add}, {"next", next}};
  napi_value arguments[1];
  size_t given = 1, length;
  double *results;
  napi_get_cb_info(env, info, &given, arguments, NULL, NULL);
  if (given < 1 || !dle_column_of(env, arguments[0], &results, &length)) return NULL;
  record_packer *self = length < RESULTS ? NULL : calloc(1, sizeof *self);
  if (self == NULL) {
    napi_throw_error(env, NULL, "`results` is too short, or out of memory");
    return NULL;
  }
  self->results = results;
  napi_create_reference(env, arguments[0], 1, &self->results_reference);
  return dle_object_of(env, functions, sizeof functions / sizeof functions[0], &self->shared,
                       finalize);
}
