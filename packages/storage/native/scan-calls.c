/*
 * The scan functions that JavaScript calls (src/scan/native-scan.ts). src/native/lookup.ts
 * describes them.
 */
#include "calls.h"
#include "lookup.h"
#include "scan.h"

/* Returns the scan in a typed array. Throws an error and returns NULL if the array is too small. */
static dle_scan *scan_of(napi_env env, napi_value value, size_t *length) {
  uint8_t *bytes;
  if (!dle_bytes_of(env, value, &bytes, length)) return NULL;
  dle_scan *scan = (dle_scan *)bytes;
  if (*length >= sizeof *scan && (uintptr_t)bytes % _Alignof(dle_scan) == 0) return scan;
  napi_throw_range_error(env, NULL, "the memory of the scan is too small or not aligned");
  return NULL;
}

/* scanBytes(sources) */
napi_value dle_scan_bytes(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  uint32_t sources;
  if (dle_begin(env, info, 1, arguments) == NULL) return NULL;
  if (!dle_number_of(env, arguments[0], &sources)) return NULL;
  return dle_integer(env, (int32_t)dle_scan_size(sources));
}

/* Reads a bound of a range, if it has one. Throws an error and returns 0 if it has another type. */
static int bound_of(napi_env env, napi_value value, int exists, int inclusive, dle_bound *bound) {
  *bound = (dle_bound){NULL, 0, inclusive != 0};
  return !exists || dle_column_of(env, value, &bound->key, &bound->length);
}

/* beginScan(memory, sources, flags, start, end) */
napi_value dle_begin_scan(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  size_t length;
  uint32_t sources, flags;
  if (dle_begin(env, info, 5, arguments) == NULL) return NULL;
  dle_scan *scan = scan_of(env, arguments[0], &length);
  if (scan == NULL || !dle_number_of(env, arguments[1], &sources)) return NULL;
  if (!dle_number_of(env, arguments[2], &flags)) return NULL;
  if (length < dle_scan_size(sources)) {
    napi_throw_range_error(env, NULL, "the memory of the scan is too small");
    return NULL;
  }
  dle_scan_begin(scan, sources, flags);
  dle_range *range = &scan->range;
  range->reverse = flags & DLE_SCAN_REVERSE;
  int has_start = flags & DLE_SCAN_FROM_START, has_end = flags & DLE_SCAN_TO_END;
  if (bound_of(env, arguments[3], has_start, flags & DLE_SCAN_START_INCLUSIVE, &range->start)) {
    bound_of(env, arguments[4], has_end, flags & DLE_SCAN_END_INCLUSIVE, &range->end);
  }
  return NULL;
}

/* seekScan(memory, list, from, to, found) */
napi_value dle_seek_scan(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  size_t memory, list_bytes, room;
  uint32_t from, to, *found, words = 0;
  void *list;
  if (dle_begin(env, info, 5, arguments) == NULL) return NULL;
  dle_scan *scan = scan_of(env, arguments[0], &memory);
  if (scan == NULL || !dle_number_of(env, arguments[2], &from)) return NULL;
  if (!dle_number_of(env, arguments[3], &to)) return NULL;
  if (!dle_column_of(env, arguments[4], &found, &room)) return NULL;
  if (napi_get_arraybuffer_info(env, arguments[1], &list, &list_bytes) != napi_ok ||
      list_bytes != scan->sources * sizeof(dle_table *) || to > scan->sources ||
      scan->merge.heap_size > from || to - from > room / 2) {
    napi_throw_range_error(env, NULL, "the sources do not fit the scan");
    return NULL;
  }
  for (; from < to; from += DLE_SEEK_GROUP) {
    dle_start starts[DLE_SEEK_GROUP];
    uint32_t count = to - from < DLE_SEEK_GROUP ? to - from : DLE_SEEK_GROUP;
    count = dle_seek((const dle_table **)list + from, count, &scan->range, starts);
    for (const dle_start *start = starts; start < starts + count; start++) {
      uint32_t source = from + start->source;
      found[words++] = source;
      found[words++] = start->number;
      if (start->guide == NULL) continue;
      dle_key_merge_fill(&scan->merge, source, dle_guided_cursor(start->guide, start->place));
    }
  }
  return dle_integer(env, (int32_t)words);
}

/* fillScan(memory, source, block, count, slot, firstIndex, place, stripped) */
napi_value dle_fill_scan(napi_env env, napi_callback_info info) {
  napi_value arguments[8];
  size_t memory;
  uint32_t source;
  dle_key_cursor cursor;
  if (dle_begin(env, info, 8, arguments) == NULL) return NULL;
  dle_scan *scan = scan_of(env, arguments[0], &memory);
  if (scan == NULL || !dle_cursor_of(env, arguments + 1, scan->sources, &source, &cursor)) {
    return NULL;
  }
  if (!dle_number_of(env, arguments[6], &cursor.place)) return NULL;
  if (!dle_number_of(env, arguments[7], &cursor.stripped)) return NULL;
  int is_ready = scan->pending_count == 0 && scan->merge.heap_size < scan->sources;
  if (!is_ready || cursor.place >= cursor.count) {
    napi_throw_range_error(env, NULL, "the scan needs no block, or the entry does not exist");
    return NULL;
  }
  dle_key_merge_fill(&scan->merge, source, cursor);
  return NULL;
}

/* Positions in the page of runScan (SCAN_PAGE). */
enum { PAGE_ENTRIES, PAGE_STOP, PAGE_SLOT, PAGE_OFFSET, PAGE_INDEX, PAGE_COLD = 6 };
enum { PAGE_BYTES = 7, PAGE_LENGTHS };

/* Reports a record that TypeScript has to read, and returns its key. */
static napi_value ask(napi_env env, const dle_scan_entry *entry, uint32_t *page) {
  napi_value buffer;
  void *key;
  page[PAGE_STOP] = (uint32_t)DLE_SCAN_ASK;
  page[PAGE_SLOT] = entry->slot;
  page[PAGE_OFFSET] = read32(entry->entry);
  page[PAGE_INDEX] = (uint32_t)entry->index;
  page[PAGE_INDEX + 1] = (uint32_t)(entry->index >> 32);
  size_t length = length_of(entry->key);
  if (!dle_new_buffer(env, length, &key, &buffer)) return NULL;
  copy_key(key, entry->key);
  return buffer;
}

/* Flags for what TypeScript has done since the last call of runScan (SCAN_RESUME). */
enum { RESUME_SKIP = 1, RESUME_LOADED = 2 };

/* runScan(memory, most, page, resume, pool, at) */
napi_value dle_run_scan(napi_env env, napi_callback_info info) {
  napi_value arguments[6], buffer = NULL;
  dle_lookup *self = dle_begin(env, info, 6, arguments);
  size_t memory, page_words, pool_bytes;
  uint32_t most, resume, at;
  uint8_t *page_start, *pool;
  void *target;
  if (self == NULL) return NULL;
  dle_scan *scan = scan_of(env, arguments[0], &memory);
  if (scan == NULL || !dle_number_of(env, arguments[1], &most)) return NULL;
  if (!dle_bytes_of(env, arguments[2], &page_start, &page_words)) return NULL;
  if (!dle_number_of(env, arguments[3], &resume)) return NULL;
  uint32_t *page = (uint32_t *)page_start;
  if (page_words < PAGE_LENGTHS + 2 * DLE_SCAN_ENTRIES) {
    napi_throw_range_error(env, NULL, "the page is too short");
    return NULL;
  }
  const dle_index *index = &self->index;
  if (resume == RESUME_SKIP && scan->pending_count > 0) dle_scan_drop(scan, 1);
  dle_scan_page next = dle_scan_next(scan, most, DLE_SCAN_BYTES);
  page[PAGE_ENTRIES] = 0;
  page[PAGE_STOP] = (uint32_t)DLE_SCAN_MORE;
  if (next.entries == 0) {
    if (scan->pending_count > 0) return NULL;
    page[PAGE_STOP] = (uint32_t)scan->stop;
    if (scan->stop >= 0) scan->stop = DLE_SCAN_MORE;
    return NULL;
  }
  uint32_t *cold = page + PAGE_LENGTHS;
  if (resume != RESUME_LOADED && dle_scan_find_cold(scan, index, next.entries, cold) > 0) {
    dle_scan_next(scan, most, DLE_SCAN_COLD_BYTES);
    page[PAGE_STOP] = (uint32_t)DLE_SCAN_COLD;
    page[PAGE_COLD] = dle_scan_find_cold(scan, index, scan->pending_count, cold);
    return NULL;
  }
  if (!dle_bytes_of(env, arguments[4], &pool, &pool_bytes)) return NULL;
  if (!dle_number_of(env, arguments[5], &at)) return NULL;
  if (at + next.bytes < pool_bytes) target = pool + at;
  else if (!dle_new_buffer(env, next.bytes, &target, &buffer)) return NULL;
  page[PAGE_BYTES] = (uint32_t)next.bytes;
  uint32_t shown = dle_scan_copy(scan, index, next, target, page + PAGE_LENGTHS);
  if (shown == 0) return ask(env, &scan->pending[0], page);
  dle_scan_drop(scan, shown);
  page[PAGE_ENTRIES] = shown;
  if (scan->pending_count > 0) return buffer;
  page[PAGE_STOP] = (uint32_t)scan->stop;
  if (scan->stop >= 0) scan->stop = DLE_SCAN_MORE;
  return buffer;
}
