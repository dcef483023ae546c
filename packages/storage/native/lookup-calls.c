/*
 * The functions of the object that `createLookup` returns. They share one index.
 * src/native/lookup.ts describes them.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "calls.h"
#include "lookup.h"

/* Releases one map of a deleted segment. Returns 0 if there is none. */
static int release_unmapping(dle_index *index) {
  dle_map *map = index->unmapping;
  if (map == NULL) return 0;
  index->unmapping = map->next;
  dle_map_release(map);
  return 1;
}

static void release_all(napi_env env, dle_lookup *self) {
  dle_index *index = &self->index;
  for (uint32_t slot = 0; slot < index->map_count; slot++) {
    if (index->maps[slot] != NULL) dle_map_release(index->maps[slot]);
  }
  while (release_unmapping(index)) continue;
  for (uint32_t slab = 0; slab < index->slab_count; slab++) {
    napi_delete_reference(env, self->slab_references[slab]);
  }
  if (self->page_table_reference != NULL) napi_delete_reference(env, self->page_table_reference);
  free(self->merge);
  self->merge = NULL;
  free(index->maps);
  free(index->descriptors);
  free(index->slabs);
  free(self->slab_references);
  self->slab_references = NULL;
  self->page_table_reference = NULL;
  memset(index, 0, sizeof *index);
}

static void finalize(napi_env env, void *data) {
  dle_lookup *self = data;
  release_all(env, self);
  napi_delete_reference(env, self->results_reference);
  napi_delete_reference(env, self->live_reference);
  free(self);
}

/* setPageTable(pageTable, depth) */
static napi_value set_page_table(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  dle_lookup *self = dle_begin(env, info, 2, arguments);
  uint8_t *bytes;
  size_t length;
  uint32_t depth;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &bytes, &length)) return NULL;
  if (!dle_number_of(env, arguments[1], &depth) || self->released) return NULL;
  if (self->page_table_reference != NULL) napi_delete_reference(env, self->page_table_reference);
  napi_create_reference(env, arguments[0], 1, &self->page_table_reference);
  self->index.page_table = (const uint32_t *)bytes;
  self->index.depth = depth;
  return NULL;
}

/* setSlab(number, slab). Replaces the slab or adds the next one. */
static napi_value set_slab(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  dle_lookup *self = dle_begin(env, info, 2, arguments);
  uint8_t *bytes;
  size_t length;
  uint32_t number;
  if (self == NULL || !dle_number_of(env, arguments[0], &number)) return NULL;
  if (!dle_bytes_of(env, arguments[1], &bytes, &length) || self->released) return NULL;
  dle_index *index = &self->index;
  if (number == index->slab_count) {
    uint32_t **slabs = realloc(index->slabs, (number + 1) * sizeof *slabs);
    if (slabs != NULL) index->slabs = slabs;
    napi_ref *references = realloc(self->slab_references, (number + 1) * sizeof *references);
    if (references != NULL) self->slab_references = references;
    if (slabs == NULL || references == NULL) {
      napi_throw_error(env, NULL, "out of memory");
      return NULL;
    }
    index->slab_count++;
  } else if (number < index->slab_count) {
    napi_delete_reference(env, self->slab_references[number]);
  } else {
    napi_throw_range_error(env, NULL, "the slab does not exist");
    return NULL;
  }
  index->slabs[number] = (uint32_t *)bytes;
  napi_create_reference(env, arguments[1], 1, &self->slab_references[number]);
  return NULL;
}

/* map(slot, fd, size) */
static napi_value map(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  dle_lookup *self = dle_begin(env, info, 3, arguments);
  uint32_t slot, fd, size;
  if (self == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  if (!dle_number_of(env, arguments[1], &fd)) return NULL;
  if (!dle_number_of(env, arguments[2], &size)) return NULL;
  dle_index *index = &self->index;
  if (self->released) return dle_integer(env, EINVAL);
  return dle_integer(env, dle_map_slot(&index->maps, &index->map_count, slot, (int)fd, size));
}

/* setRandom(slot, isRandom) */
static napi_value set_random(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  dle_lookup *self = dle_begin(env, info, 2, arguments);
  uint32_t slot;
  bool is_random;
  if (self == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  if (napi_get_value_bool(env, arguments[1], &is_random) != napi_ok) return NULL;
  dle_map *map = dle_map_at(&self->index, slot);
  if (map != NULL) dle_map_set_random(map, is_random);
  return NULL;
}

#ifdef __linux__
/* releasePages(slot). The page cache keeps the pages, and a read maps them again. */
static napi_value release_pages(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  dle_lookup *self = dle_begin(env, info, 1, arguments);
  uint32_t slot;
  if (self == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  dle_map *map = dle_map_at(&self->index, slot);
  if (map != NULL) madvise(map->base, map->size, MADV_DONTNEED);
  return NULL;
}
#endif

/* unmap(slot). The index must have no position in the segment. */
static napi_value unmap(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  dle_lookup *self = dle_begin(env, info, 1, arguments);
  uint32_t slot;
  if (self == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  dle_index *index = &self->index;
  if (slot >= index->map_count || index->maps[slot] == NULL) return NULL;
  index->maps[slot]->next = index->unmapping;
  index->unmapping = index->maps[slot];
  index->maps[slot] = NULL;
  return NULL;
}

/* unmapSome() */
static napi_value unmap_some(napi_env env, napi_callback_info info) {
  dle_lookup *self = dle_begin(env, info, 0, NULL);
  if (self == NULL) return NULL;
  dle_index *index = &self->index;
  if (index->unmapping == NULL || !dle_map_shrink(index->unmapping)) release_unmapping(index);
  return dle_integer(env, index->unmapping != NULL);
}

/*
 * lend(slot, fd). Recovery reads records from files, because a disk error under a memory map would
 * end the process.
 */
static napi_value lend(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  dle_lookup *self = dle_begin(env, info, 2, arguments);
  uint32_t slot;
  int32_t fd;
  if (self == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  if (napi_get_value_int32(env, arguments[1], &fd) != napi_ok || slot >= MAX_SLOTS) return NULL;
  if (self->released) return NULL;
  dle_index *index = &self->index;
  if (slot >= index->descriptor_count) {
    uint32_t count = slot < 16 ? 32 : slot * 2;
    int *descriptors = realloc(index->descriptors, count * sizeof *descriptors);
    if (descriptors == NULL) return NULL;
    for (uint32_t place = index->descriptor_count; place < count; place++) descriptors[place] = -1;
    index->descriptors = descriptors;
    index->descriptor_count = count;
  }
  index->descriptors[slot] = fd;
  return NULL;
}

/* See WINDOW_BYTES in src/files/segment-maps.ts. */
enum { WINDOW_BYTES = 16 * 1024 * 1024, MAX_WINDOWS = 64 };

static void release_shown(napi_env env, void *data, void *map) {
  (void)env;
  (void)data;
  dle_map_release_in_background(map);
}

/* show(slot, window, size) */
static napi_value show(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  dle_lookup *self = dle_begin(env, info, 3, arguments);
  uint32_t slot, window, size;
  if (self == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  if (!dle_number_of(env, arguments[1], &window) || window >= MAX_WINDOWS) return NULL;
  if (!dle_number_of(env, arguments[2], &size) || size == 0) return NULL;
  if (slot >= self->index.map_count || self->index.maps[slot] == NULL) return NULL;
  dle_map *map = self->index.maps[slot];
  uint64_t from = (uint64_t)window * WINDOW_BYTES;
  /* A window gets only one buffer, because V8 aborts if two buffers have the same address. */
  if (map->shown >> window & 1 || from + size > map->size) return NULL;
  /* An application that writes to a view must not damage the file or crash. */
  if (map->shown == 0 && !dle_map_unseal(map)) return NULL;
  map->shown |= 1ull << window;
  map->holders++;
  return dle_external_buffer(env, map->base + from, size, release_shown, map);
}

/* Tells JavaScript where a value is, the index of its entry, and its length. */
static void report(dle_lookup *self, const dle_record *record, uint32_t slot) {
  const uint8_t *file = self->index.maps[slot]->base;
  self->results[0] = slot;
  self->results[1] = record->is_compressed ? 0 : (uint32_t)(record->value - file);
  self->results[2] = (uint32_t)record->index;
  self->results[3] = (uint32_t)(record->index >> 32);
  self->results[4] = record->value_length;
}

/* See NO_ROOM in src/native/lookup.ts. */
enum { NO_ROOM = -3 };

/* get(key, target, at) */
static napi_value get(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  dle_lookup *self = dle_begin(env, info, 3, arguments);
  uint8_t *key, *target;
  size_t key_length, target_length;
  uint32_t at;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &key, &key_length)) return NULL;
  /* Prefetches the bucket first, so that it loads while the other arguments are read. */
  uint32_t hash = dle_find_begin(&self->index, key, key_length);
  if (!dle_bytes_of(env, arguments[1], &target, &target_length)) return NULL;
  if (!dle_number_of(env, arguments[2], &at)) return NULL;
  dle_record record;
  uint32_t slot;
  size_t offset;
  int64_t length = dle_find(&self->index, hash, key, key_length, &record, &slot, &offset);
  if (length >= 0) report(self, &record, slot);
  if (length > 0) {
    if (at > target_length || (size_t)length > target_length - at) return dle_integer(env, NO_ROOM);
    const dle_map *map = self->index.maps[slot];
    if (!dle_copy_value(map, map->base + offset, &record, target + at)) length = DLE_ASK;
  }
  return dle_integer(env, (int32_t)length);
}

/* locate(key) */
static napi_value locate(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  dle_lookup *self = dle_begin(env, info, 1, arguments);
  uint8_t *key;
  size_t key_length, offset;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &key, &key_length)) return NULL;
  uint32_t hash = dle_find_begin(&self->index, key, key_length);
  dle_record record;
  uint32_t slot;
  int64_t length = dle_find(&self->index, hash, key, key_length, &record, &slot, &offset);
  if (length >= 0) report(self, &record, slot);
  return dle_integer(env, (int32_t)length);
}

/* copy(slot, offset, target) */
static napi_value copy(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  dle_lookup *self = dle_begin(env, info, 3, arguments);
  uint32_t slot, offset;
  uint8_t *target;
  size_t length;
  if (self == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  if (!dle_number_of(env, arguments[1], &offset)) return NULL;
  if (!dle_bytes_of(env, arguments[2], &target, &length)) return NULL;
  const dle_map *map = dle_map_at(&self->index, slot);
  if (map == NULL || offset > map->size || length > map->size - offset) {
    napi_throw_range_error(env, NULL, "the bytes are not mapped");
    return NULL;
  }
  memcpy(target, map->base + offset, length);
  return NULL;
}

/* release() */
static napi_value release(napi_env env, napi_callback_info info) {
  dle_lookup *self = dle_begin(env, info, 0, NULL);
  if (self == NULL) return NULL;
  release_all(env, self);
  self->released = 1;
  return NULL;
}

/* createLookup(seedLow, seedHigh, results, live) */
napi_value dle_create_lookup(napi_env env, napi_callback_info info) {
  static const dle_function functions[] = {
      {"setPageTable", set_page_table},       {"setSlab", set_slab},
      {"map", map},                           {"unmap", unmap},
      {"unmapSome", unmap_some},              {"prefault", dle_prefault},
      {"areLive", dle_are_live},              {"move", dle_move},
      {"lend", lend},                         {"show", show},
      {"get", get},                           {"locate", locate},
      {"applyRecords", dle_apply_records},    {"beginMerge", dle_begin_merge},
      {"fillMerge", dle_fill_merge},          {"runMerge", dle_run_merge},
      {"findRecords", dle_find_records},      {"gatherRun", dle_gather_run},
      {"runMergeBytes", dle_run_merge_bytes}, {"beginRunMerge", dle_begin_run_merge},
      {"stepRunMerge", dle_step_run_merge},   {"readCached", dle_read_cached},
      {"scanBytes", dle_scan_bytes},          {"beginScan", dle_begin_scan},
      {"fillScan", dle_fill_scan},            {"runScan", dle_run_scan},
      {"seekScan", dle_seek_scan},            {"guideBlock", dle_guide_block},
      {"setBlock", dle_set_block},            {"listTables", dle_list_tables},
      {"tableOfFile", dle_table_of_file},     {"tableOfFiles", dle_table_of_files},
      {"tableOfRun", dle_table_of_run},
      {"touchRecords", dle_touch_records},    {"findCandidates", dle_find_candidates},
      {"verifyCandidates", dle_verify_candidates},
      {"verifyCandidatesInPool", dle_verify_candidates_in_pool},
      {"setRandom", set_random},              {"checkPageCache", dle_check_page_cache},
      {"isCached", dle_is_cached},            {"isKeyCached", dle_is_key_cached},
      {"load", dle_load},                     {"findColdChange", dle_find_cold_change},
#ifdef __linux__
      {"releasePages", release_pages},
#endif
      {"copy", copy},
      {"copyValues", dle_copy_values},        {"release", release},
  };
  napi_value arguments[4];
  size_t given = 4, length, live_length;
  uint8_t *results, *live;
  dle_lookup *self = calloc(1, sizeof *self);
  napi_get_cb_info(env, info, &given, arguments, NULL, NULL);
  if (self == NULL || given < 4 || !dle_number_of(env, arguments[0], &self->index.seed_low) ||
      !dle_number_of(env, arguments[1], &self->index.seed_high) ||
      !dle_bytes_of(env, arguments[2], &results, &length) || length < 5 ||
      !dle_bytes_of(env, arguments[3], &live, &live_length) ||
      live_length < 2 * MAX_SLOTS) {
    free(self);
    return NULL;
  }
  self->results = (uint32_t *)results;
  napi_create_reference(env, arguments[2], 1, &self->results_reference);
  self->index.live = (double *)live;
  napi_create_reference(env, arguments[3], 1, &self->live_reference);
  return dle_object_of(env, functions, sizeof functions / sizeof functions[0], &self->shared,
                       finalize);
}
