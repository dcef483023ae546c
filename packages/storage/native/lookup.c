#include "lookup.h"

int dle_block_of(napi_env env, const napi_value *arguments, dle_key_cursor *cursor) {
  size_t length;
  double first_index;
  *cursor = (dle_key_cursor){0};
  if (!dle_column_of(env, arguments[0], &cursor->block, &length)) return 0;
  if (!dle_number_of(env, arguments[1], &cursor->count)) return 0;
  if (!dle_number_of(env, arguments[2], &cursor->slot)) return 0;
  if (napi_get_value_double(env, arguments[3], &first_index) != napi_ok) return 0;
  if (cursor->count == 0 || cursor->count > length / PLACE) {
    napi_throw_range_error(env, NULL, "the block has no entries");
    return 0;
  }
  cursor->places = cursor->block + length - PLACE * (size_t)cursor->count;
  cursor->first_index = (uint64_t)first_index;
  return 1;
}

int dle_cursor_of(napi_env env, const napi_value *arguments, uint32_t sources, uint32_t *source,
                  dle_key_cursor *cursor) {
  if (!dle_number_of(env, arguments[0], source)) return 0;
  if (*source < sources) return dle_block_of(env, arguments + 1, cursor);
  napi_throw_range_error(env, NULL, "the source does not exist");
  return 0;
}
