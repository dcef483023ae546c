/* Builds the tables and guides of seek.h. src/native/lookup.ts describes these functions. */
#include "calls.h"
#include "lookup.h"
#include "run.h"
#include "seek.h"

static size_t aligned(size_t bytes) { return (bytes + 7) & ~(size_t)7; }

static napi_value refuse(napi_env env, const char *message) {
  napi_throw_range_error(env, NULL, message);
  return NULL;
}

static dle_fence fence_at(const dle_key_cursor *block, uint32_t place) {
  const uint8_t *entry = dle_entry_at(block, place);
  return (dle_fence){.key = entry + ENTRY, .length = key_length(entry)};
}

static size_t common_of(dle_fence one, dle_fence other) {
  return common_length(one.key, other.key, one.length < other.length ? one.length : other.length);
}

static size_t common_in(const dle_key_cursor *block) {
  return common_of(fence_at(block, 0), fence_at(block, block->count - 1));
}

static size_t guide_bytes(const dle_key_cursor *block) {
  size_t heads = dle_guide_steps(block->count) + block->count;
  return aligned(BLOCK_HEADER + common_in(block) + 3 + heads * sizeof(uint32_t));
}

/* No key of the block may be shorter than its common prefix. */
static void write_guide(dle_guide *guide, const dle_key_cursor *block) {
  size_t common = common_in(block);
  *guide = (dle_guide){
      .common = common,
      .count = block->count,
      .slot = block->slot,
      .places = block->places - block->block,
      .first_index = block->first_index,
      .block = block->block,
  };
  memcpy(guide->rest, fence_at(block, 0).key, common);
  uint32_t *steps = dle_step_heads(guide), *heads = dle_guide_heads(guide);
  for (uint32_t place = 0; place < block->count; place++) {
    dle_fence key = fence_at(block, place);
    heads[place] = head_at(key.key + common, key.length - common) >> 32;
  }
  for (uint32_t place = 0; place < block->count; place += GUIDE_STEP) *steps++ = heads[place];
}

/* guideBlock(block, count, slot, firstIndex) */
napi_value dle_guide_block(napi_env env, napi_callback_info info) {
  napi_value arguments[4], buffer;
  dle_key_cursor block;
  void *memory;
  if (dle_begin(env, info, 4, arguments) == NULL) return NULL;
  if (!dle_block_of(env, arguments, &block)) return NULL;
  size_t common = common_in(&block), used = guide_bytes(&block), places = used;
  for (uint32_t place = 0; place < block.count; place++) {
    size_t length = fence_at(&block, place).length;
    if (length < common) return NULL;
    places += entry_bytes(length - common);
  }
  if (!dle_new_buffer(env, places + PLACE * block.count, &memory, &buffer)) return NULL;
  uint8_t *target = memory;
  dle_guide *guide = memory;
  write_guide(guide, &block);
  guide->is_stripped = 1;
  guide->block = target;
  guide->places = places;
  for (uint32_t place = 0; place < block.count; place++) {
    const uint8_t *entry = dle_entry_at(&block, place);
    size_t rest = key_length(entry) - common;
    __builtin_memcpy(target + used, entry, ENTRY);
    write16(target + used + ENTRY_KEY_LENGTH, rest);
    memcpy(target + used + ENTRY, entry + ENTRY + common, rest);
    write16(target + places + PLACE * place, used / PLACE_STEP);
    used += entry_bytes(rest);
  }
  return buffer;
}

/* Creates a table for the fences from `first` to `last`, with `more` bytes behind it. */
static dle_table *new_table(napi_env env, uint32_t count, dle_fence first, dle_fence last,
                            size_t more, napi_value *buffer) {
  size_t common = common_of(first, last), heads = aligned(sizeof(dle_table) + common);
  size_t size = heads + count * (sizeof(uint64_t) + sizeof(dle_fence));
  void *memory;
  if (!dle_new_buffer(env, size + more, &memory, buffer)) return NULL;
  dle_table *table = memory;
  *table = (dle_table){.heads = (uint64_t *)((uint8_t *)memory + heads), .common = common};
  table->fences = (dle_fence *)(table->heads + count);
  memcpy(table->prefix, first.key, common);
  return table;
}

static void add_fence(dle_table *table, dle_fence fence, uint32_t blocks) {
  size_t skipped = table->common < fence.length ? table->common : fence.length;
  fence.start = table->blocks;
  table->blocks += blocks;
  table->heads[table->count] = head_at(fence.key + skipped, fence.length - skipped);
  table->fences[table->count++] = fence;
}

static dle_fence listed_fence(const uint8_t *keys, const uint32_t *offsets, size_t at) {
  return (dle_fence){.key = keys + offsets[at], .length = offsets[at + 1] - offsets[at]};
}

/* tableOfFile(keys, offsets) */
napi_value dle_table_of_file(napi_env env, napi_callback_info info) {
  napi_value arguments[2], buffer;
  uint8_t *keys;
  uint32_t *offsets;
  size_t length, count;
  if (dle_begin(env, info, 2, arguments) == NULL) return NULL;
  if (!dle_bytes_of(env, arguments[0], &keys, &length)) return NULL;
  if (!dle_column_of(env, arguments[1], &offsets, &count)) return NULL;
  if (count-- < 2 || offsets[count] > length) return refuse(env, "the fences are incomplete");
  dle_table *table = new_table(env, count, listed_fence(keys, offsets, 0),
                               listed_fence(keys, offsets, count - 1), 0, &buffer);
  if (table == NULL) return NULL;
  for (size_t at = 0; at < count; at++) add_fence(table, listed_fence(keys, offsets, at), 1);
  return buffer;
}

static dle_table *table_of(napi_env env, napi_value value) {
  void *table;
  size_t length;
  napi_status status = napi_get_arraybuffer_info(env, value, &table, &length);
  if (status == napi_ok && length >= sizeof(dle_table)) return table;
  refuse(env, "an argument is not a table");
  return NULL;
}

/* setBlock(table, number, block) */
napi_value dle_set_block(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  uint32_t number;
  uint8_t *guide;
  size_t length;
  if (dle_begin(env, info, 3, arguments) == NULL) return NULL;
  dle_table *table = table_of(env, arguments[0]);
  if (table == NULL || !dle_number_of(env, arguments[1], &number)) return NULL;
  if (!dle_bytes_of(env, arguments[2], &guide, &length)) return NULL;
  if (number >= table->count) return refuse(env, "the block does not exist");
  table->fences[number].child = length == 0 ? NULL : guide;
  return NULL;
}

/* listTables(tables) */
napi_value dle_list_tables(napi_env env, napi_callback_info info) {
  napi_value tables, element, buffer;
  uint32_t count;
  void *list;
  if (dle_begin(env, info, 1, &tables) == NULL) return NULL;
  if (napi_get_array_length(env, tables, &count) != napi_ok) return NULL;
  if (!dle_new_buffer(env, count * sizeof(dle_table *), &list, &buffer)) return NULL;
  for (uint32_t at = 0; at < count; at++) {
    if (napi_get_element(env, tables, at, &element) != napi_ok) return NULL;
    if ((((dle_table **)list)[at] = table_of(env, element)) == NULL) return NULL;
  }
  return buffer;
}

/* tableOfFiles(list) */
napi_value dle_table_of_files(napi_env env, napi_callback_info info) {
  napi_value argument, buffer;
  void *list;
  size_t length;
  if (dle_begin(env, info, 1, &argument) == NULL) return NULL;
  if (napi_get_arraybuffer_info(env, argument, &list, &length) != napi_ok) return NULL;
  dle_table **files = list;
  uint32_t count = length / sizeof *files;
  if (count == 0) return refuse(env, "the list is empty");
  dle_table *table =
      new_table(env, count, files[0]->fences[0], files[count - 1]->fences[0], 0, &buffer);
  if (table == NULL) return NULL;
  table->has_tables = 1;
  for (uint32_t at = 0; at < count; at++) {
    dle_fence fence = files[at]->fences[0];
    fence.child = files[at];
    add_fence(table, fence, files[at]->blocks);
  }
  return buffer;
}

/* tableOfRun(run, slot) */
napi_value dle_table_of_run(napi_env env, napi_callback_info info) {
  napi_value arguments[2], buffer;
  uint8_t *run;
  size_t length, guides = 0;
  uint32_t slot, count = 0;
  dle_key_cursor first, block;
  if (dle_begin(env, info, 2, arguments) == NULL) return NULL;
  if (!dle_bytes_of(env, arguments[0], &run, &length)) return NULL;
  if (!dle_number_of(env, arguments[1], &slot)) return NULL;
  for (; dle_run_block(run, length, (size_t)count * BLOCK, &block); count++) {
    guides += guide_bytes(&block);
  }
  if (!dle_run_block(run, length, 0, &first)) return refuse(env, "the run is empty");
  dle_table *table =
      new_table(env, count, fence_at(&first, 0), fence_at(&block, 0), guides, &buffer);
  if (table == NULL) return NULL;
  uint8_t *guide = (uint8_t *)(table->fences + count);
  for (size_t at = 0; dle_run_block(run, length, at, &block); at += BLOCK) {
    dle_fence fence = fence_at(&block, 0);
    fence.child = guide;
    block.slot = slot;
    write_guide(fence.child, &block);
    add_fence(table, fence, 1);
    guide += guide_bytes(&block);
  }
  return buffer;
}
