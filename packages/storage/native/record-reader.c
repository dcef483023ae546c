/*
 * Reads the live records for a compaction or a snapshot. src/native/native-binding.ts describes the
 * functions.
 */
#include <errno.h>
#include <stdlib.h>

#include "calls.h"
#include "entry.h"
#include "index.h"
#include "page-cache.h"

/* Descriptions of records, taken from hint files (CandidateBatch). */
typedef struct {
  const double *positions;
  const uint32_t *lengths;
  const uint32_t *stored_bytes;
  const double *indexes;
  const uint8_t *keys;
  const uint32_t *key_ends;
  size_t count;
  size_t key_bytes;
} expected_records;

typedef struct {
  dle_shared shared;
  /* Maps by slot. */
  dle_map **maps;
  uint32_t map_count;
  /* Whether to read only what the page cache has: a read error under a map ends the process. */
  uint32_t cached_only;
  dle_look look;
} record_reader;

enum { TOUCHED_GROUP = 32, TOUCHED_BYTES = 384, CACHE_LINE = 64 };

/* A record in a map. `map` is NULL if the record cannot be read through one. */
typedef struct {
  const dle_map *map;
  size_t offset;
} mapped_record;

static mapped_record find_record(const record_reader *reader, const expected_records *expected,
                                 uint32_t place) {
  const mapped_record none = {NULL, 0};
  if (place >= expected->count || !(expected->positions[place] >= 0)) return none;
  uint64_t position = (uint64_t)expected->positions[place];
  uint64_t slot = position >> OFFSET_BITS;
  size_t offset = (size_t)(position & ((1u << OFFSET_BITS) - 1)) * OFFSET_STEP;
  if (slot >= reader->map_count || reader->maps[slot] == NULL) return none;
  dle_map *map = reader->maps[slot];
  size_t length = expected->stored_bytes[place];
  if (offset > map->size || length > map->size - offset || length == 0) return none;
  if (!reader->cached_only) return (mapped_record){map, offset};
  int is_there = dle_has_bytes(map, offset, length, reader->look);
  int is_short = length != expected->lengths[place];
  if (is_there && (!is_short || dle_has_record(map, offset, 1, reader->look))) {
    return (mapped_record){map, offset};
  }
  if (is_there) dle_map_request(map, 0, dle_dictionary_end(offset));
  else dle_map_request(map, offset, offset + length);
  return none;
}

/*
 * Loads the beginning of a record into the CPU cache, by reading one byte per cache line. All
 * records of a group are touched before any is copied, because they are in random order.
 */
static void touch_record(const uint8_t *record, size_t length) {
  if (length > TOUCHED_BYTES) length = TOUCHED_BYTES;
  for (size_t at = 0; at < length; at += CACHE_LINE) dle_touch(record + at);
  dle_touch(record + length - 1);
}

static int is_expected(const dle_record *record, const expected_records *expected, uint32_t place) {
  if (record->kind == RECORD_OPAQUE || record->bytes != expected->stored_bytes[place]) return 0;
  if (record_bytes(record->key_length, record->value_length) != expected->lengths[place]) return 0;
  if ((double)record->index != expected->indexes[place]) return 0;
  uint32_t start = place == 0 ? 0 : expected->key_ends[place - 1];
  uint32_t end = expected->key_ends[place];
  if (start > end || end > expected->key_bytes) return 0;
  return compare_keys(record->key, record->key_length, expected->keys + start, end - start) == 0;
}

/* Copies a record in the format of the log. Returns whether it is intact and as described. */
static int copy_record(mapped_record found, const expected_records *expected, uint32_t place,
                       uint8_t *target) {
  const uint8_t *at = found.map->base + found.offset;
  const uint32_t length = expected->stored_bytes[place];
  dle_record record;
  if (dle_is_short(at)) {
    return dle_read_short_header(at, length, &record) && is_expected(&record, expected, place) &&
           dle_expand_record(found.map->base, at, &record, target);
  }
  if (length != expected->lengths[place]) return 0;
  memcpy(target, at, length);
  return dle_read_log_header(target, length, &record) && is_expected(&record, expected, place) &&
         dle_payload_is_intact(target, &record);
}

/* read(positions, lengths, indexes, keys, keyEnds, storedBytes, places, from, target) */
static napi_value read_records(napi_env env, napi_callback_info info) {
  napi_value arguments[9];
  record_reader *self = dle_begin(env, info, 9, arguments);
  expected_records expected;
  uint32_t *places, from;
  uint8_t *target;
  size_t sizes[8];
  if (self == NULL || !dle_column_of(env, arguments[0], &expected.positions, &sizes[0]) ||
      !dle_column_of(env, arguments[1], &expected.lengths, &sizes[1]) ||
      !dle_column_of(env, arguments[2], &expected.indexes, &sizes[2]) ||
      !dle_column_of(env, arguments[3], &expected.keys, &expected.key_bytes) ||
      !dle_column_of(env, arguments[4], &expected.key_ends, &sizes[4]) ||
      !dle_column_of(env, arguments[5], &expected.stored_bytes, &sizes[3]) ||
      !dle_column_of(env, arguments[6], &places, &sizes[5]) ||
      !dle_number_of(env, arguments[7], &from) ||
      !dle_column_of(env, arguments[8], &target, &sizes[7])) {
    return NULL;
  }
  self->look = (dle_look){.now_ms = dle_coarse_ms()};
  expected.count = sizes[0];
  for (int at = 1; at < 5; at++) {
    if (sizes[at] < expected.count) expected.count = sizes[at];
  }
  mapped_record records[TOUCHED_GROUP];
  uint32_t done = from;
  for (size_t used = 0; done < sizes[5]; done++) {
    uint32_t in_group = (done - from) % TOUCHED_GROUP;
    for (uint32_t at = in_group; in_group == 0 && at < TOUCHED_GROUP; at++) {
      if (done + at >= sizes[5]) break;
      const uint32_t place = places[done + at];
      const mapped_record found = records[at] = find_record(self, &expected, place);
      if (found.map == NULL) continue;
      touch_record(found.map->base + found.offset, expected.stored_bytes[place]);
    }
    if (records[in_group].map == NULL) break;
    size_t length = expected.lengths[places[done]];
    if (length > sizes[7] - used) break;
    if (!copy_record(records[in_group], &expected, places[done], target + used)) break;
    used += length;
  }
  return dle_integer(env, (int32_t)(done - from));
}

/* map(slot, fd, size) */
static napi_value map(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  record_reader *self = dle_begin(env, info, 3, arguments);
  uint32_t slot, fd, size;
  if (self == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  if (!dle_number_of(env, arguments[1], &fd)) return NULL;
  if (!dle_number_of(env, arguments[2], &size)) return NULL;
  return dle_integer(env, dle_map_slot(&self->maps, &self->map_count, slot, (int)fd, size));
}

/* Unmaps in small steps, because munmap keeps other threads from allocating memory. */
static void release_maps(record_reader *self) {
  for (uint32_t slot = 0; slot < self->map_count; slot++) {
    if (self->maps[slot] == NULL) continue;
    while (dle_map_shrink(self->maps[slot])) continue;
    dle_map_release(self->maps[slot]);
  }
  free(self->maps);
  self->maps = NULL;
  self->map_count = 0;
}

/* release() */
static napi_value release(napi_env env, napi_callback_info info) {
  record_reader *self = dle_begin(env, info, 0, NULL);
  if (self != NULL) release_maps(self);
  return NULL;
}

static void finalize(napi_env env, void *data) {
  (void)env;
  release_maps(data);
  free(data);
}

/* createRecordReader(cachedOnly) */
napi_value dle_create_record_reader(napi_env env, napi_callback_info info) {
  static const dle_function functions[] = {
      {"map", map}, {"read", read_records}, {"release", release}};
  napi_value argument;
  size_t given = 1;
  uint32_t cached_only;
  napi_get_cb_info(env, info, &given, &argument, NULL, NULL);
  if (!dle_number_of(env, argument, &cached_only)) return NULL;
  record_reader *self = calloc(1, sizeof *self);
  if (self == NULL) return NULL;
  self->cached_only = cached_only;
  return dle_object_of(env, functions, sizeof functions / sizeof functions[0], &self->shared,
                       finalize);
}
