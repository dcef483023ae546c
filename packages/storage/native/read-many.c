/*
 * Reads many keys in one call. Each read has two cache misses: for the bucket of the index, and for
 * the record. The memory for many keys is prefetched first, so that these misses overlap.
 */
#include <stdlib.h>
#include <string.h>

#include "calls.h"
#include "lookup.h"

enum {
  /* Number of buckets, or of records, that are prefetched before the first is used. */
  GROUP = 128,
  /* The rest of a record is prefetched this many records before it is verified. */
  AHEAD = 12,
};

/*
 * The index has an entry that matches the hash of the key: a candidate. Its record is not verified
 * yet.
 */
enum { CANDIDATE = -3 };

/* What is known about one key. src/keyspace/key-table.ts describes the fields. */
typedef struct {
  uint32_t key_end;
  int32_t length;
  uint32_t slot;
  uint32_t offset;
  uint32_t value_offset;
  uint32_t index_low;
  uint32_t index_high;
  uint32_t target_offset;
} row;

typedef struct {
  const uint8_t *keys;
  row *rows;
  uint32_t count;
} key_table;

static const uint8_t *key_of(const key_table *table, uint32_t at, size_t *length) {
  uint32_t start = at == 0 ? 0 : table->rows[at - 1].key_end;
  *length = table->rows[at].key_end - start;
  return table->keys + start;
}

/* Reads the arguments `rows, count`. Throws an error and returns 0 if they are invalid. */
static int rows_of(napi_env env, const napi_value *arguments, row **rows, uint32_t *count) {
  size_t words;
  if (!dle_column_of(env, arguments[0], rows, &words)) return 0;
  if (!dle_number_of(env, arguments[1], count)) return 0;
  if (*count <= words / (sizeof(row) / sizeof(uint32_t))) return 1;
  napi_throw_range_error(env, NULL, "the table has too few rows");
  return 0;
}

/* Reads the arguments `keys, rows, count`, as rows_of does. */
static int table_of(napi_env env, const napi_value *arguments, key_table *table) {
  size_t length;
  if (!dle_column_of(env, arguments[0], &table->keys, &length)) return 0;
  if (!rows_of(env, arguments + 1, &table->rows, &table->count)) return 0;
  if (table->count == 0 || table->rows[table->count - 1].key_end <= length) return 1;
  napi_throw_range_error(env, NULL, "the table has too few bytes");
  return 0;
}

static void take_candidate(const dle_index *index, uint32_t hash, row *row) {
  dle_search search = dle_search_begin(index, hash);
  const uint32_t *entry = dle_search_next(&search);
  if (entry == NULL) {
    row->length = DLE_ABSENT;
    return;
  }
  row->length = dle_search_next(&search) == NULL ? CANDIDATE : DLE_ASK;
  row->slot = dle_entry_slot(entry);
  row->offset = (uint32_t)dle_entry_offset(entry);
}

static uint32_t group_end(const key_table *table, uint32_t from) {
  return table->count - from > GROUP ? from + GROUP : table->count;
}

static uint32_t hash_of(const dle_index *index, const key_table *table, uint32_t at) {
  size_t length;
  const uint8_t *key = key_of(table, at, &length);
  return dle_hash(index, key, length);
}

/*
 * Looks up all keys in the index. The index is in huge pages, so its prefetches do not miss the
 * TLB.
 */
static void find_candidates(const dle_index *index, const key_table *table) {
  uint32_t hashes[GROUP];
  for (uint32_t from = 0; from < table->count; from += GROUP) {
    uint32_t end = group_end(table, from);
    for (uint32_t at = from; at < end; at++) {
      hashes[at - from] = hash_of(index, table, at);
      dle_prefetch_buckets(index, hashes[at - from]);
    }
    for (uint32_t at = from; at < end; at++) {
      take_candidate(index, hashes[at - from], &table->rows[at]);
    }
  }
}

/* The records that a group of keys needs. */
typedef struct {
  uint32_t count;
  uint32_t prefetched;
  dle_look look;
  const uint8_t *starts[2 * GROUP];
} records;

static void note_record(records *group, const dle_map *map, size_t offset) {
  if (map == NULL || offset >= map->size || group->count == 2 * GROUP) return;
  group->starts[group->count++] = map->base + offset;
}

/*
 * As note_record, but skips a record that is not in the page cache, because touching it would block
 * the main thread.
 */
static void note_cached(records *group, const dle_index *index, uint32_t slot, size_t offset) {
  dle_map *map = dle_map_at(index, slot);
  if (map == NULL) return;
  if (index->checks_page_cache && !dle_has_bytes(map, offset, 1, group->look)) return;
  note_record(group, map, offset);
}

/* Notes the records of all candidates of a key. */
static void note_row(records *group, const dle_index *index, const key_table *table, uint32_t at) {
  const row *row = &table->rows[at];
  if (row->length == CANDIDATE) note_cached(group, index, row->slot, row->offset);
  if (row->length != DLE_ASK) return;
  dle_search search = dle_search_begin(index, hash_of(index, table, at));
  for (const uint32_t *entry; (entry = dle_search_next(&search)) != NULL;) {
    note_cached(group, index, dle_entry_slot(entry), dle_entry_offset(entry));
  }
}

/*
 * Prefetches the next cache lines of the next record. Touching them could fault, because the file
 * may end before them. The prefetch works because touch_records has put the page into the TLB.
 */
static void prefetch_next(records *group) {
  if (group->prefetched == group->count) return;
  const uint8_t *start = group->starts[group->prefetched++];
  dle_prefetch(start + 64);
  dle_prefetch(start + 128);
  dle_prefetch(start + 159);
}

/*
 * Touches the first byte of each record. Cache misses overlap best in a loop that does nothing
 * else.
 */
static void touch_records(records *group) {
  for (uint32_t at = 0; at < group->count; at++) dle_touch(group->starts[at]);
  for (int at = 0; at < AHEAD; at++) prefetch_next(group);
}

static void describe(row *row, const dle_map *map, const dle_record *record) {
  row->length = (int32_t)record->value_length;
  row->value_offset = record->is_compressed ? 0 : (uint32_t)(record->value - map->base);
  row->index_low = (uint32_t)record->index;
  row->index_high = (uint32_t)(record->index >> 32);
}

/*
 * Verifies the candidate of a row. The row stays a CANDIDATE if the record is damaged, is not
 * mapped, or has another key.
 */
static void verify_record(const dle_map *map, const key_table *table, uint32_t at) {
  row *row = &table->rows[at];
  if (map == NULL || row->length != CANDIDATE || row->offset >= map->size) return;
  dle_record record;
  if (!dle_read_mapped(map, map->base + row->offset, &record)) return;
  size_t length;
  const uint8_t *key = key_of(table, at, &length);
  if (record.key_length == length && memcmp(record.key, key, length) == 0) {
    describe(row, map, &record);
  }
}

/*
 * As verify_record, but does a full lookup if the candidate belongs to another key. In a store of
 * ten million keys, one key in twenty has such a hash collision.
 */
static void verify_row(const dle_index *index, const key_table *table, uint32_t at,
                       dle_look look) {
  row *row = &table->rows[at];
  dle_map *map = row->length == CANDIDATE ? dle_map_at(index, row->slot) : NULL;
  if (map != NULL && index->checks_page_cache) {
    if (!dle_has_record(map, row->offset, 1, look)) return;
  }
  verify_record(map, table, at);
  if (row->length >= DLE_ABSENT) return;
  size_t length, offset;
  const uint8_t *key = key_of(table, at, &length);
  dle_record record;
  uint32_t hash = dle_hash(index, key, length);
  int64_t outcome = dle_find(index, hash, key, length, &record, &row->slot, &offset);
  if (outcome == DLE_ABSENT) row->length = DLE_ABSENT;
  if (outcome < 0) return;
  row->offset = (uint32_t)offset;
  describe(row, index->maps[row->slot], &record);
}

/* findCandidates(keys, rows, count) */
napi_value dle_find_candidates(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  dle_lookup *self = dle_begin(env, info, 3, arguments);
  key_table table;
  if (self == NULL || !table_of(env, arguments, &table)) return NULL;
  if (self->index.page_table != NULL) find_candidates(&self->index, &table);
  return NULL;
}

/* verifyCandidates(keys, rows, count) */
napi_value dle_verify_candidates(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  dle_lookup *self = dle_begin(env, info, 3, arguments);
  key_table table;
  if (self == NULL || !table_of(env, arguments, &table)) return NULL;
  if (self->index.page_table == NULL) return dle_integer(env, (int32_t)table.count);
  int32_t left = 0;
  records group;
  group.look = dle_look_now(&self->index);
  for (uint32_t from = 0; from < table.count; from += GROUP) {
    uint32_t end = group_end(&table, from);
    group.count = group.prefetched = 0;
    for (uint32_t at = from; at < end; at++) note_row(&group, &self->index, &table, at);
    touch_records(&group);
    for (uint32_t at = from; at < end; at++) {
      prefetch_next(&group);
      verify_row(&self->index, &table, at, group.look);
      left += table.rows[at].length < DLE_ABSENT;
    }
  }
  return dle_integer(env, left);
}

/* A verification in the thread pool. It holds the map of each row, and the arrays of the table. */
typedef struct {
  key_table table;
  napi_ref arrays[2];
  napi_deferred promise;
  napi_async_work work;
  dle_map *maps[];
} pool_job;

static void verify_in_pool(napi_env env, void *data) {
  (void)env;
  const pool_job *job = data;
  const key_table *table = &job->table;
  records group;
  for (uint32_t from = 0; from < table->count; from += GROUP) {
    uint32_t end = group_end(table, from);
    group.count = group.prefetched = 0;
    for (uint32_t at = from; at < end; at++) {
      note_record(&group, job->maps[at], table->rows[at].offset);
    }
    touch_records(&group);
    for (uint32_t at = from; at < end; at++) {
      prefetch_next(&group);
      verify_record(job->maps[at], table, at);
    }
  }
}

static void end_job(napi_env env, napi_status status, void *data) {
  (void)status;
  pool_job *job = data;
  for (uint32_t at = 0; at < job->table.count; at++) {
    if (job->maps[at] != NULL) dle_map_release(job->maps[at]);
  }
  for (int at = 0; at < 2; at++) napi_delete_reference(env, job->arrays[at]);
  napi_value nothing;
  napi_get_undefined(env, &nothing);
  napi_resolve_deferred(env, job->promise, nothing);
  napi_delete_async_work(env, job->work);
  free(job);
}

static dle_map *map_of_candidate(const dle_index *index, const row *row) {
  return row->length == CANDIDATE ? dle_map_at(index, row->slot) : NULL;
}

/* verifyCandidatesInPool(keys, rows, count) */
napi_value dle_verify_candidates_in_pool(napi_env env, napi_callback_info info) {
  napi_value arguments[3], name, promise;
  dle_lookup *self = dle_begin(env, info, 3, arguments);
  key_table table;
  if (self == NULL || !table_of(env, arguments, &table)) return NULL;
  uint32_t first = 0;
  while (first < table.count && map_of_candidate(&self->index, &table.rows[first]) == NULL) first++;
  if (first == table.count) return NULL;
  pool_job *job = malloc(sizeof *job + table.count * sizeof *job->maps);
  if (job == NULL) return NULL;
  napi_create_string_utf8(env, "dle getMany", NAPI_AUTO_LENGTH, &name);
  napi_status status =
      napi_create_async_work(env, NULL, name, verify_in_pool, end_job, job, &job->work);
  if (status != napi_ok) {
    free(job);
    return NULL;
  }
  job->table = table;
  for (uint32_t at = 0; at < table.count; at++) {
    job->maps[at] = map_of_candidate(&self->index, &table.rows[at]);
    if (job->maps[at] != NULL) job->maps[at]->holders++;
  }
  for (int at = 0; at < 2; at++) napi_create_reference(env, arguments[at], 1, &job->arrays[at]);
  napi_create_promise(env, &job->promise, &promise);
  napi_queue_async_work(env, job->work);
  return promise;
}

static int decode_row(const dle_map *map, const row *row, uint8_t *target) {
  const uint8_t *at = map->base + row->offset;
  dle_record record;
  if (!dle_read_put(at, map->size - row->offset, &record) || !record.is_compressed) return 0;
  return record.value_length == (uint32_t)row->length &&
         dle_decode_value(map->base, at, &record, target);
}

/* copyValues(rows, count, from, target) */
napi_value dle_copy_values(napi_env env, napi_callback_info info) {
  napi_value arguments[4];
  dle_lookup *self = dle_begin(env, info, 4, arguments);
  row *rows;
  uint32_t to, from;
  uint8_t *target;
  size_t room;
  if (self == NULL || !rows_of(env, arguments, &rows, &to)) return NULL;
  if (!dle_number_of(env, arguments[2], &from)) return NULL;
  if (!dle_bytes_of(env, arguments[3], &target, &room)) return NULL;
  for (const row *row = rows + from; row < rows + to; row++) {
    if (row->length <= 0) continue;
    const dle_map *map = dle_map_at(&self->index, row->slot);
    size_t length = (size_t)row->length;
    size_t end = row->value_offset == 0 ? (size_t)row->offset + 1 : row->value_offset + length;
    int is_mapped = map != NULL && end <= map->size;
    if (!is_mapped || row->target_offset + length > room) {
      napi_throw_range_error(env, NULL, "a value is outside of its map or of the target");
      return NULL;
    }
    uint8_t *value = target + row->target_offset;
    if (row->value_offset != 0) memcpy(value, map->base + row->value_offset, length);
    else if (!decode_row(map, row, value)) return dle_integer(env, (int32_t)(row - rows));
  }
  return dle_integer(env, (int32_t)to);
}
