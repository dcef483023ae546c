#include "lookup.h"

int dle_cursor_of(napi_env env, const napi_value *arguments, uint32_t sources, uint32_t *source,
                  dle_key_cursor *cursor) {
  uint8_t *block;
  size_t length;
  double first_index;
  if (!dle_number_of(env, arguments[0], source)) return 0;
  if (!dle_bytes_of(env, arguments[1], &block, &length)) return 0;
  if (!dle_number_of(env, arguments[2], &cursor->count)) return 0;
  if (!dle_number_of(env, arguments[3], &cursor->slot)) return 0;
  if (napi_get_value_double(env, arguments[4], &first_index) != napi_ok) return 0;
  if (*source >= sources || cursor->count == 0 || cursor->count > length / PLACE) {
    napi_throw_range_error(env, NULL, "the source does not exist, or the block has no entries");
    return 0;
  }
  cursor->block = block;
  cursor->places = block + length - PLACE * (size_t)cursor->count;
  cursor->first_index = (uint64_t)first_index;
  cursor->place = 0;
  return 1;
}
