/* The functions that ask the page cache. src/native/lookup.ts describes them. */
#include "calls.h"
#include "lookup.h"

/* checkPageCache() */
napi_value dle_check_page_cache(napi_env env, napi_callback_info info) {
  dle_lookup *self = dle_begin(env, info, 0, NULL);
  if (self != NULL) self->index.checks_page_cache = 1;
  return NULL;
}

/* isCached(slot, offset, part) */
napi_value dle_is_cached(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  dle_lookup *self = dle_begin(env, info, 3, arguments);
  uint32_t slot, offset, part;
  if (self == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  if (!dle_number_of(env, arguments[1], &offset)) return NULL;
  if (!dle_number_of(env, arguments[2], &part)) return NULL;
  dle_map *map = dle_map_at(&self->index, slot);
  if (map == NULL || offset >= map->size) return dle_integer(env, DLE_ASK);
  dle_look look = dle_look_now(&self->index);
  if (part > DLE_PART_RECORD) return dle_integer(env, dle_has_bytes(map, offset, part, look));
  return dle_integer(env, dle_has_record(map, offset, part == DLE_PART_RECORD, look));
}

/* isKeyCached(key, isWhole) */
napi_value dle_is_key_cached(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  dle_lookup *self = dle_begin(env, info, 2, arguments);
  uint8_t *key;
  size_t length;
  bool is_whole;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &key, &length)) return NULL;
  if (napi_get_value_bool(env, arguments[1], &is_whole) != napi_ok) return NULL;
  const dle_index *index = &self->index;
  if (index->page_table == NULL) return dle_integer(env, 0);
  uint32_t hash = dle_hash(index, key, length);
  dle_look look = dle_look_now(index);
  if (!is_whole) return dle_integer(env, dle_has_heads(index, hash, length, look));
  int32_t bytes = 0;
  dle_search search = dle_search_begin(index, hash);
  for (const uint32_t *entry; (entry = dle_search_next(&search)) != NULL;) {
    dle_map *map = dle_map_at(index, dle_entry_slot(entry));
    size_t offset = dle_entry_offset(entry);
    if (map == NULL || !dle_has_record(map, offset, 1, look)) return dle_integer(env, 0);
    dle_record record;
    if (!dle_parse_record(map->base + offset, map->size - offset, &record)) continue;
    bytes += record.value_length & 0xffffff;
  }
  return dle_integer(env, 1 + bytes);
}
