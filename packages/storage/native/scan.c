#include "scan.h"

/*
 * The records of a log are in random order, so a scan mostly waits for memory. Prefetching does not
 * help, because processors may ignore a prefetch that misses the TLB. Normal loads work, and
 * several can be in progress at once. A scan therefore reads one byte per cache line of a group of
 * records first, and verifies and copies the records afterwards. Processors prefetch the rest of
 * long records by themselves.
 */
enum { TOUCHED_GROUP = 32, TOUCHED_BYTES = 384, CACHE_LINE = 64 };

/* Limits the deletes and old records that one call skips. */
enum { MAX_STEPS = 4 * DLE_SCAN_ENTRIES };

size_t dle_scan_size(uint32_t sources) {
  return sizeof(dle_scan) + dle_key_merge_size(sources);
}

void dle_scan_begin(dle_scan *scan, uint32_t sources, uint32_t flags) {
  scan->flags = flags;
  scan->sources = sources;
  dle_key_merge_begin(&scan->merge, scan->memory, sources, flags & DLE_SCAN_REVERSE);
  scan->pending_count = 0;
  scan->stop = DLE_SCAN_MORE;
  scan->taken = 0;
}

/*
 * Moves the source at the top of the heap to its next entry. Returns 0 if it needs its next block.
 */
static int advance(dle_scan *scan) {
  uint32_t source = dle_key_merge_source(&scan->merge);
  scan->taken = 0;
  if (dle_key_merge_advance(&scan->merge)) return 1;
  scan->stop = (int32_t)source;
  return 0;
}

static int is_beyond_end(const dle_scan *scan, dle_key key) {
  if (!(scan->flags & DLE_SCAN_TO_END)) return 0;
  int order = compare_with_longer(whole_key(scan->range.end.key, scan->range.end.length), key);
  if (order == 0) return !(scan->flags & DLE_SCAN_END_INCLUSIVE);
  return (order < 0) != (scan->flags & DLE_SCAN_REVERSE);
}

/*
 * The size of the header of a packed entry. NO_VALUE is the value length of an entry without a
 * value.
 */
enum { PACKED_HEADER = 14 };
#define NO_VALUE UINT32_MAX

static const uint8_t *record_of(const dle_index *index, const dle_scan_entry *entry,
                                size_t *available) {
  if (entry->slot >= index->map_count || index->maps[entry->slot] == NULL) return NULL;
  const dle_map *map = index->maps[entry->slot];
  size_t offset = (size_t)read32(entry->entry) * OFFSET_STEP;
  if (offset >= map->size) return NULL;
  *available = map->size - offset;
  return map->base + offset;
}

/* Returns the bytes that an entry takes in a page of results. */
static size_t shown_bytes(const dle_scan *scan, const dle_scan_entry *entry) {
  size_t key = length_of(entry->key), value = value_length(entry->entry);
  if (scan->flags & DLE_SCAN_PACKED) key += PACKED_HEADER;
  if (scan->flags & DLE_SCAN_KEYS) return key;
  return scan->flags & DLE_SCAN_VALUES ? value : key + value;
}

/*
 * The kernel does not read ahead in a map for random access. So this function requests a read-ahead
 * whenever a record crosses a multiple of REQUEST_BYTES. Otherwise a sorted table would be read
 * page by page.
 */
static void read_ahead(const dle_map *map, size_t offset, size_t bytes, int reverse) {
  size_t step = (offset + bytes) / REQUEST_BYTES;
  if (step == offset / REQUEST_BYTES || !map->is_random) return;
  if (reverse) step = step < 2 ? 0 : step - 2;
  dle_map_request(map, step * REQUEST_BYTES, (step + 2) * REQUEST_BYTES);
}

static void touch(const dle_index *index, const dle_scan_entry *entries, uint32_t count,
                  int reverse) {
  if (count > TOUCHED_GROUP) count = TOUCHED_GROUP;
  for (uint32_t at = 0; at < count; at++) {
    size_t available;
    const volatile uint8_t *record = record_of(index, &entries[at], &available);
    size_t bytes = stored_bytes(entries[at].entry);
    if (record == NULL || bytes == 0 || bytes > available) continue;
    const dle_map *map = index->maps[entries[at].slot];
    if (bytes <= REQUESTED_VALUE) read_ahead(map, map->size - available, bytes, reverse);
    if (bytes > TOUCHED_BYTES) bytes = TOUCHED_BYTES;
    for (size_t line = 0; line < bytes; line += CACHE_LINE) (void)record[line];
    (void)record[bytes - 1];
  }
}

/*
 * Takes the current entry if it is the newest record of its key. Returns 0 at the end of the range.
 */
static int take(dle_scan *scan) {
  const dle_key_cursor *cursor = dle_key_merge_top(&scan->merge);
  scan->taken = 1;
  if (dle_key_merge_repeats(&scan->merge)) return 1;
  if (is_beyond_end(scan, cursor_key(cursor))) return 0;
  /* A deleted key. */
  if (cursor->entry[ENTRY_KIND] != RECORD_PUT) return 1;
  dle_scan_entry *entry = &scan->pending[scan->pending_count++];
  entry->entry = cursor->entry;
  entry->key = cursor_key(cursor);
  entry->index = cursor_index(cursor);
  entry->slot = cursor->slot;
  return 1;
}

dle_scan_page dle_scan_next(dle_scan *scan, uint32_t most, size_t most_bytes) {
  dle_scan_page page = {0, 0};
  if (most > DLE_SCAN_ENTRIES) most = DLE_SCAN_ENTRIES;
  size_t bytes = 0;
  for (uint32_t at = 0; at < scan->pending_count; at++) {
    bytes += shown_bytes(scan, &scan->pending[at]);
  }
  for (int steps = 0; steps < MAX_STEPS && scan->stop == DLE_SCAN_MORE; steps++) {
    if (scan->pending_count >= most || bytes > most_bytes) break;
    if (scan->taken && !advance(scan)) break;
    uint32_t before = scan->pending_count;
    if (scan->merge.heap_size == 0 || !take(scan)) scan->stop = DLE_SCAN_DONE;
    if (scan->pending_count > before) bytes += shown_bytes(scan, &scan->pending[before]);
  }
  dle_key_merge_keep_last(&scan->merge);
  while (page.entries < scan->pending_count && page.entries < most) {
    size_t more = shown_bytes(scan, &scan->pending[page.entries]);
    if (page.entries > 0 && page.bytes + more > DLE_SCAN_BYTES) break;
    page.entries++;
    page.bytes += more;
  }
  return page;
}

/* Reads the record only if it may be compressed, and so may need the dictionary. */
static int is_cached(dle_map *map, size_t offset, const dle_scan_entry *one, dle_look look) {
  size_t bytes = record_bytes(length_of(one->key), value_length(one->entry));
  if (stored_bytes(one->entry) == bytes) return dle_has_bytes(map, offset, bytes, look);
  if (!dle_has_bytes(map, offset, stored_bytes(one->entry), look)) return 0;
  return dle_has_bytes(map, 0, dle_dictionary_end(offset), look) ||
         dle_has_record(map, offset, 1, look);
}

uint32_t dle_scan_find_cold(const dle_scan *scan, const dle_index *index, uint32_t count,
                            uint32_t *positions) {
  if (scan->flags & DLE_SCAN_KEYS) return 0;
  dle_look look = dle_look_now(index);
  uint32_t found = 0;
  for (const dle_scan_entry *one = scan->pending; one < scan->pending + count; one++) {
    dle_map *map = dle_map_at(index, one->slot);
    size_t offset = (size_t)read32(one->entry) * OFFSET_STEP;
    if (map == NULL || is_cached(map, offset, one, look)) continue;
    positions[2 * found] = one->slot;
    positions[2 * found++ + 1] = read32(one->entry);
  }
  return found;
}

/*
 * Verifies the record of an entry, and copies its value, behind `key` bytes of its key. Returns 0
 * if TypeScript has to read it.
 */
static int copy_entry(const dle_index *index, const dle_scan_entry *entry, size_t key,
                      uint8_t *target) {
  size_t available;
  dle_record record;
  const uint8_t *at = record_of(index, entry, &available);
  if (at == NULL || !dle_read_mapped(index->maps[entry->slot], at, &record)) return 0;
  if (record.index != entry->index || record.value_length != value_length(entry->entry)) return 0;
  if (compare_with_longer(whole_key(record.key, record.key_length), entry->key) != 0) return 0;
  /* The key is directly in front of the value. */
  memcpy(target, record.value - key, record.is_compressed ? key : key + record.value_length);
  return !record.is_compressed ||
         dle_decode_value(index->maps[entry->slot]->base, at, &record, target + key);
}

/* Writes the header of a packed entry. Returns the position of its key. */
static uint8_t *pack_header(uint8_t *target, const dle_scan_entry *entry, uint32_t value) {
  size_t key = length_of(entry->key);
  write32(target, (uint32_t)entry->index);
  write32(target + 4, (uint32_t)(entry->index >> 32));
  target[8] = (uint8_t)key;
  target[9] = (uint8_t)(key >> 8);
  write32(target + 10, value);
  return target + PACKED_HEADER;
}

uint32_t dle_scan_copy(dle_scan *scan, const dle_index *index, dle_scan_page page,
                         uint8_t *target, uint32_t *lengths) {
  const int reads = !(scan->flags & DLE_SCAN_KEYS);
  const int packs = scan->flags & DLE_SCAN_PACKED;
  const uint8_t *start = target;
  for (uint32_t at = 0; at < page.entries; at++) {
    if (reads && at % TOUCHED_GROUP == 0) {
      touch(index, &scan->pending[at], page.entries - at, scan->flags & DLE_SCAN_REVERSE);
    }
    const dle_scan_entry *entry = &scan->pending[at];
    size_t key = length_of(entry->key), value = 0;
    if (scan->flags & DLE_SCAN_KEYS) {
      if (packs) target = pack_header(target, entry, NO_VALUE);
      copy_key(target, entry->key);
    } else {
      value = value_length(entry->entry);
      if (packs) target = pack_header(target, entry, (uint32_t)value);
      if (scan->flags & DLE_SCAN_VALUES) key = 0;
      if (!copy_entry(index, entry, key, target)) return at;
    }
    target += key + value;
    if (packs) {
      lengths[0] = (uint32_t)(target - start);
      continue;
    }
    lengths[2 * at] = (uint32_t)key;
    lengths[2 * at + 1] = (uint32_t)value;
  }
  return page.entries;
}

void dle_scan_drop(dle_scan *scan, uint32_t count) {
  scan->pending_count -= count;
  memmove(scan->pending, scan->pending + count, scan->pending_count * sizeof *scan->pending);
}
