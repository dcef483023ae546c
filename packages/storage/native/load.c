/* Loads records into the page cache, in the thread pool. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "calls.h"
#include "lookup.h"

#if defined(__linux__) && !defined(MADV_POPULATE_READ)
#define MADV_POPULATE_READ 22
#endif

/* The fields of a record in the argument `records` of `load`. */
enum { LOAD_SLOT, LOAD_OFFSET, LOAD_PART, LOAD_BLOCK, LOAD_WORDS };

typedef struct {
  dle_map *map;
  size_t offset;
  /* The offset up to which a read from the disk has been requested. */
  size_t end;
  uint32_t part;
  size_t block;
  /* The offset up to which the page cache has the record. */
  size_t loaded;
  /* The offset up to which the record needs the start of its file, for the dictionary. */
  size_t dictionary_end;
} wanted;

typedef struct {
  napi_deferred promise;
  napi_async_work work;
  size_t count;
  wanted records[];
} load_job;

/* Asks the kernel to read ahead the aligned blocks that contain a part of a map. */
static void request_blocks(const wanted *one, size_t from, size_t to) {
  size_t block = one->block;
  dle_map_request(one->map, from / block * block, (to + block - 1) / block * block);
}

/* Waits until the page cache has a part of a map. Returns 0 if the disk cannot read it. */
static int wait_for(const dle_map *map, size_t from, size_t to) {
  size_t page = (size_t)1 << map->page_shift;
  if (to > map->size) return 0;
  from -= from % page;
#ifdef __linux__
  /* Unlike a read of the map, this reports a disk error. Linux has it since 5.14. */
  if (madvise(map->base + from, to - from, MADV_POPULATE_READ) == 0) return 1;
  if (errno != EINVAL) return 0;
#endif
  for (; from < to; from += page) dle_touch(map->base + from);
  return 1;
}

/*
 * Runs in the thread pool. All reads are requested before the first is awaited, so one thread keeps
 * the disk busy. Only the header tells where a record ends, so a long one needs a second read.
 */
static void load_records(napi_env env, void *data) {
  (void)env;
  load_job *job = data;
  wanted *first = job->records, *end = first + job->count;
  for (wanted *one = first; one < end; one++) request_blocks(one, one->offset, one->end);
  for (wanted *one = first; one < end; one++) {
    if (one->part > DLE_PART_RECORD) continue;
    const dle_map *map = one->map;
    size_t requested = one->end;
    dle_record record;
    one->end = 0;
    const size_t available = map->size - one->offset;
    if (!wait_for(map, one->offset, one->offset + dle_head_bytes(available))) continue;
    one->loaded = one->offset + dle_head_bytes(available);
    if (!dle_read_put(map->base + one->offset, available, &record)) continue;
    one->end = one->offset + record.bytes;
    if (one->part == DLE_PART_KEY) one->end = (size_t)(record.value - map->base);
    else if (record.is_compressed) one->dictionary_end = dle_dictionary_end(one->offset);
    dle_map_request(map, 0, one->dictionary_end);
    if (one->end > requested) request_blocks(one, requested, one->end);
  }
  for (wanted *one = first; one < end; one++) {
    int is_there = one->end > 0 && wait_for(one->map, one->offset, one->end);
    if (is_there && one->end > one->loaded) one->loaded = one->end;
    if (one->dictionary_end == 0) continue;
    if (!wait_for(one->map, 0, one->dictionary_end)) one->dictionary_end = 0;
  }
}

static void end_load(napi_env env, napi_status status, void *data) {
  (void)status;
  load_job *job = data;
  for (wanted *one = job->records; one < job->records + job->count; one++) {
    dle_note_loaded(one->map, one->offset, one->loaded);
    dle_note_loaded(one->map, 0, one->dictionary_end);
    dle_map_release(one->map);
  }
  napi_value nothing;
  napi_get_undefined(env, &nothing);
  napi_resolve_deferred(env, job->promise, nothing);
  napi_delete_async_work(env, job->work);
  free(job);
}

/* load(records, usualBytes), see src/native/lookup.ts. */
napi_value dle_load(napi_env env, napi_callback_info info) {
  napi_value arguments[2], name, promise;
  dle_lookup *self = dle_begin(env, info, 2, arguments);
  uint32_t *words, usual_bytes;
  size_t length;
  if (self == NULL || !dle_column_of(env, arguments[0], &words, &length)) return NULL;
  if (!dle_number_of(env, arguments[1], &usual_bytes)) return NULL;
  load_job *job = malloc(sizeof *job + length / LOAD_WORDS * sizeof *job->records);
  if (job == NULL) return NULL;
  napi_create_string_utf8(env, "dle load", NAPI_AUTO_LENGTH, &name);
  if (napi_create_async_work(env, NULL, name, load_records, end_load, job, &job->work) != napi_ok) {
    free(job);
    return NULL;
  }
  job->count = 0;
  for (const uint32_t *one = words; one + LOAD_WORDS <= words + length; one += LOAD_WORDS) {
    dle_map *map = dle_map_at(&self->index, one[LOAD_SLOT]);
    size_t offset = one[LOAD_OFFSET];
    if (map == NULL || offset >= map->size || one[LOAD_BLOCK] == 0) continue;
    map->holders++;
    uint32_t part = one[LOAD_PART];
    size_t end = offset + (part > DLE_PART_RECORD ? part : usual_bytes);
    job->records[job->count++] = (wanted){map, offset, end, part, one[LOAD_BLOCK], 0, 0};
  }
  napi_create_promise(env, &job->promise, &promise);
  napi_queue_async_work(env, job->work);
  return promise;
}
