/* Collects and sorts the keys of a segment, and packs the blocks of its hint file. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/mman.h>

#include "calls.h"
#include "index.h"
#include "pack.h"
#include "record.h"
#include "sort.h"

/* Results of addFrame, see HintFileResult in src/native/native-binding.ts. */
enum { FIRST_INDEX, LAST_INDEX, LAST_TERM };

enum { FIRST_CAPACITY = 1024, FIRST_BYTES = 64 * 1024, AHEAD = 16 };

/* The limit ensures that 32 bits are enough for the offset of a key. */
static const size_t MAX_BYTES = (size_t)1 << 31;

/* The fields of a record. They are stored in front of its key. */
typedef struct {
  uint64_t index;
  uint32_t place;
  uint32_t value_length : 28, kind : 4;
} key_head;

typedef struct {
  dle_shared shared;
  double *results;
  napi_ref results_reference;
  /* Each key with its key_head in front of it, at a multiple of eight. */
  uint8_t *bytes;
  size_t used;
  size_t size;
  /* `capacity` items, and as much memory again for sorting. */
  dle_sortable *items;
  uint32_t count;
  uint32_t capacity;
  dle_sort sort;
} segment_keys;

/*
 * Larger arrays come from mmap and not from malloc. malloc holds a lock while it copies an array or
 * returns it to the system, and that lock can block the main thread for 80 ms.
 */
enum { MAX_ALLOCATED = 1024 * 1024 };

static void release_array(void *array, size_t size) {
  if (size > MAX_ALLOCATED) munmap(array, size);
  else free(array);
}

/* As realloc, for an array of `size` bytes, of which the first `used` are kept. */
static void *grow_array(void *array, size_t size, size_t used, size_t new_size) {
  if (new_size <= MAX_ALLOCATED) return realloc(array, new_size);
  void *larger = mmap(NULL, new_size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (larger == MAP_FAILED) return NULL;
  if (used > 0) memcpy(larger, array, used);
  release_array(array, size);
  return larger;
}

static size_t items_size(size_t capacity) { return capacity * 2 * sizeof(dle_sortable); }

static void release_memory(segment_keys *self) {
  release_array(self->bytes, self->size);
  release_array(self->items, items_size(self->capacity));
  self->bytes = NULL;
  self->items = NULL;
  self->used = self->size = 0;
  self->count = self->capacity = 0;
  self->sort = (dle_sort){0};
}

static void finalize(napi_env env, void *data) {
  segment_keys *self = data;
  release_memory(self);
  napi_delete_reference(env, self->results_reference);
  free(self);
}

static int grow_bytes(segment_keys *self, size_t needed) {
  size_t size = self->size == 0 ? FIRST_BYTES : self->size;
  while (size < needed) size *= 2;
  uint8_t *bytes = size > MAX_BYTES ? NULL : grow_array(self->bytes, self->size, self->used, size);
  if (bytes == NULL) return 0;
  self->bytes = bytes;
  self->size = size;
  return 1;
}

static int grow_items(segment_keys *self) {
  uint32_t capacity = self->capacity == 0 ? FIRST_CAPACITY : self->capacity * 2;
  dle_sortable *items = grow_array(self->items, items_size(self->capacity),
                                   self->count * sizeof *items, items_size(capacity));
  if (items == NULL) return 0;
  self->items = items;
  self->capacity = capacity;
  return 1;
}

/* Returns 0 if there is no memory, or if sorting has begun. */
static int add(segment_keys *self, key_head head, const uint8_t *key, uint32_t length) {
  if (self->sort.all.items != NULL) return 0;
  size_t start = self->used + sizeof head;
  size_t end = start + ((length + 7) & ~(size_t)7);
  if (end > self->size && !grow_bytes(self, end)) return 0;
  if (self->count == self->capacity && !grow_items(self)) return 0;
  memcpy(self->bytes + self->used, &head, sizeof head);
  memcpy(self->bytes + start, key, length);
  self->items[self->count++] = (dle_sortable){.start = (uint32_t)start, .length = length};
  self->used = end;
  return 1;
}

static int add_record(segment_keys *self, const uint8_t *at, const dle_record *record,
                      uint64_t offset) {
  if (at[3] == RECORD_OPAQUE) return 1;
  key_head head = {
      .index = record_index(at),
      .place = (uint32_t)(offset / OFFSET_STEP),
      .value_length = record->value_length,
      .kind = at[3],
  };
  return add(self, head, record->key, record->key_length);
}

/*
 * Adds the records of a frame and returns their number. Returns 0 if the frame does not consist of
 * complete and intact entries with consecutive indexes (src/log/entry-batch.ts has the rules).
 */
static uint32_t add_entries(segment_keys *self, const uint8_t *bytes, size_t length,
                            uint64_t offset) {
  uint64_t index = 0, term = 0;
  uint32_t records = 0, entry_records = 0;
  for (size_t from = 0; from < length; records++) {
    dle_record record;
    const uint8_t *at = bytes + from;
    if (!dle_read_log_header(at, length - from, &record)) return 0;
    /* TypeScript has to see a long key, for which it chooses wide blocks. */
    if (record.key_length > MAX_NODE_KEY || !dle_payload_is_intact(at, &record)) return 0;
    int begins = entry_records == 0;
    if (records == 0) self->results[FIRST_INDEX] = (double)record_index(at);
    else if (record_index(at) != index + (uint64_t)begins) return 0;
    if (begins ? record_term(at) < term : record_term(at) != term) return 0;
    index = record_index(at);
    term = record_term(at);
    if (++entry_records > MAX_ENTRY_RECORDS) return 0;
    if (!add_record(self, at, &record, offset + from)) return 0;
    if (ends_entry(at)) entry_records = 0;
    from += record_bytes(record.key_length, record.value_length);
  }
  self->results[LAST_INDEX] = (double)index;
  self->results[LAST_TERM] = (double)term;
  return entry_records == 0 ? records : 0;
}

/* addFrame(records, offset). src/native/native-binding.ts describes these functions. */
static napi_value add_frame(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  segment_keys *self = dle_begin(env, info, 2, arguments);
  uint8_t *bytes;
  size_t length;
  uint32_t offset;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &bytes, &length)) return NULL;
  if (!dle_number_of(env, arguments[1], &offset)) return NULL;
  uint32_t count = self->count;
  size_t used = self->used;
  uint32_t records = add_entries(self, bytes, length, offset);
  if (records == 0) {
    self->count = count;
    self->used = used;
  }
  return dle_integer(env, (int32_t)records);
}

/* add(key, offset, index, valueLength, kind) */
static napi_value add_key(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  segment_keys *self = dle_begin(env, info, 5, arguments);
  uint8_t *key;
  size_t length;
  uint32_t offset, value_length, kind;
  int64_t index;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &key, &length)) return NULL;
  if (!dle_number_of(env, arguments[1], &offset)) return NULL;
  if (napi_get_value_int64(env, arguments[2], &index) != napi_ok) return NULL;
  if (!dle_number_of(env, arguments[3], &value_length)) return NULL;
  if (!dle_number_of(env, arguments[4], &kind)) return NULL;
  key_head head = {
      .index = (uint64_t)index,
      .place = offset / OFFSET_STEP,
      .value_length = value_length,
      .kind = kind,
  };
  if (length > MAX_KEY || !add(self, head, key, (uint32_t)length)) {
    napi_throw_error(env, NULL, "the key is too long, sorting has begun, or out of memory");
  }
  return NULL;
}

/* beginSort() */
static napi_value begin_sort(napi_env env, napi_callback_info info) {
  segment_keys *self = dle_begin(env, info, 0, NULL);
  if (self != NULL) dle_sort_begin(&self->sort, self->bytes, self->items, self->count);
  return NULL;
}

/* stepSort() */
static napi_value step_sort(napi_env env, napi_callback_info info) {
  segment_keys *self = dle_begin(env, info, 0, NULL);
  if (self == NULL) return NULL;
  int goes_on = self->sort.all.count > 0 && dle_sort_step(&self->sort);
  return dle_integer(env, goes_on ? -1 : (int32_t)self->sort.all.count);
}

/* Returns 0 if a log index is lower than `first_index`. */
static int pack_block(segment_keys *self, uint8_t *target, size_t size, uint32_t place,
                      uint64_t first_index) {
  dle_packer packer;
  dle_pack_begin(&packer, target, size);
  for (; place < self->sort.all.count; place++) {
    const dle_sortable *item = &self->items[place];
    /* The keys lie in the order of writing, so without a prefetch each would be a cache miss. */
    if (place + AHEAD < self->sort.all.count) {
      dle_prefetch(self->bytes + item[AHEAD].start - sizeof(key_head));
      dle_prefetch(self->bytes + item[AHEAD].start + item[AHEAD].length);
    }
    key_head head;
    memcpy(&head, self->bytes + item->start - sizeof head, sizeof head);
    if (head.index < first_index) return 0;
    dle_run_entry entry = {
        .key = self->bytes + item->start,
        .key_length = item->length,
        .index = head.index - first_index,
        .place_of_record = head.place,
        .length_and_kind = length_and_kind_of(head.value_length, head.kind),
        .stored_bytes = (uint32_t)record_bytes(item->length, head.value_length),
    };
    if (!dle_pack_add(&packer, &entry)) break;
  }
  dle_pack_results(&packer, self->results);
  return 1;
}

/* fillBlock(target, place, firstIndex) */
static napi_value fill_block(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  segment_keys *self = dle_begin(env, info, 3, arguments);
  uint8_t *target;
  size_t length;
  uint32_t place;
  int64_t first_index;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &target, &length)) return NULL;
  if (!dle_number_of(env, arguments[1], &place)) return NULL;
  if (napi_get_value_int64(env, arguments[2], &first_index) != napi_ok) return NULL;
  if (length < PACKED_BLOCK || !pack_block(self, target, length, place, (uint64_t)first_index)) {
    napi_throw_range_error(env, NULL, "the block is too short, or an index is too low");
  }
  return NULL;
}

/* release() */
static napi_value release(napi_env env, napi_callback_info info) {
  segment_keys *self = dle_begin(env, info, 0, NULL);
  if (self != NULL) release_memory(self);
  return NULL;
}

/* collectKeys(results) */
napi_value dle_collect_keys(napi_env env, napi_callback_info info) {
  static const dle_function functions[] = {
      {"addFrame", add_frame},   {"add", add_key},         {"beginSort", begin_sort},
      {"stepSort", step_sort},   {"fillBlock", fill_block}, {"release", release},
  };
  napi_value arguments[1];
  size_t given = 1, length;
  double *results;
  if (napi_get_cb_info(env, info, &given, arguments, NULL, NULL) != napi_ok || given < 1) {
    return NULL;
  }
  if (!dle_column_of(env, arguments[0], &results, &length)) return NULL;
  segment_keys *self = length < DLE_PACK_RESULTS ? NULL : calloc(1, sizeof *self);
  if (self == NULL) {
    napi_throw_error(env, NULL, "`results` is too short, or out of memory");
    return NULL;
  }
  self->results = results;
  napi_create_reference(env, arguments[0], 1, &self->results_reference);
  return dle_object_of(env, functions, sizeof functions / sizeof functions[0], &self->shared,
                       finalize);
}
