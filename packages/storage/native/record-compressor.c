/*
 * Turns records of the log into short records, as src/compression/record-compressor.ts does.
 * src/native/native-binding.ts describes the functions.
 */
#include <stdlib.h>
#include <string.h>

#include "calls.h"
#include "crc32.h"
#include "short-record.h"

enum { LEAST_COMPRESSED = 16, MAX_SKIPPED = 32 * 1024 };

typedef struct {
  dle_shared shared;
  /* The size of the values that have not shrunk since the last one that has. */
  size_t failed;
  /* Values of this size together are not tried. */
  size_t skipped;
  dle_lz4_encoder encoder;
} compressor;

static uint8_t *put(uint8_t *to, uint64_t value, size_t bytes) {
  for (size_t byte = 0; byte < bytes; byte++) *to++ = (uint8_t)(value >> (8 * byte));
  return to;
}

/* Returns the size of the block, or 0 if the value stays as it is. */
static size_t compress_value(compressor *self, const dle_record *record, uint8_t *target) {
  const size_t length = record->value_length;
  if (length < LEAST_COMPRESSED) return 0;
  if (length <= self->skipped) {
    self->skipped -= length;
    return 0;
  }
  size_t size = dle_lz4_encode(&self->encoder, record->value, length, target, length - length / 8);
  self->failed = size == 0 ? self->failed + length : 0;
  self->skipped = self->failed / 8 < MAX_SKIPPED ? self->failed / 8 : MAX_SKIPPED;
  return size;
}

/* Writes a short record, and returns its size. It uses no more room than the record of the log. */
static size_t shorten(compressor *self, const dle_record *record, uint8_t *target) {
  const size_t key = record->key_length;
  uint8_t *block = target + MAX_SHORT_HEADER + key;
  const size_t block_bytes = compress_value(self, record, block);
  const size_t stored = block_bytes == 0 ? record->value_length : block_bytes;
  uint32_t index_bytes = 0;
  while (index_bytes < SHORT_INDEX_BITS && record->index >> (8 * index_bytes) != 0) index_bytes++;
  uint32_t form = block_bytes == 0 ? record->kind : FORM_COMPRESSED;
  uint32_t tag = SHORT_MARK | form << SHORT_FORM_SHIFT | index_bytes;
  const int is_long = block_bytes != 0 && short_header_bytes(tag) + key + stored > 255 * 8;
  const int is_wide = key > 255 || record->value_length > 65535 || is_long;
  if (is_wide) tag |= SHORT_WIDE;
  const size_t header = short_header_bytes(tag), bytes = (header + key + stored + 7) & ~(size_t)7;
  uint8_t *to = put(target, tag, 1);
  to = put(to, key, is_wide ? 2 : 1);
  to = put(to, record->value_length, is_wide ? 3 : 2);
  if (block_bytes != 0) to = put(to, bytes / 8, is_wide ? 3 : 1);
  to = put(to, record->index, index_bytes);
  to = put(to, record->checksum, 4);
  to = put(to, dle_crc32(0, target, header - 2), 2);
  memcpy(to, record->key, key);
  memmove(to + key, block_bytes == 0 ? record->value : block, stored);
  memset(to + key + stored, 0, bytes - header - key - stored);
  return bytes;
}

/* begin(dictionary) */
static napi_value begin(napi_env env, napi_callback_info info) {
  napi_value argument;
  compressor *self = dle_begin(env, info, 1, &argument);
  uint8_t *dictionary;
  size_t length;
  if (self == NULL || !dle_bytes_of(env, argument, &dictionary, &length)) return NULL;
  self->failed = self->skipped = 0;
  if (length <= MAX_DICTIONARY) dle_lz4_begin(&self->encoder, dictionary, length);
  else napi_throw_range_error(env, NULL, "the dictionary is too long");
  return NULL;
}

/* compress(records, target) */
static napi_value compress(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  compressor *self = dle_begin(env, info, 2, arguments);
  uint8_t *records, *target;
  size_t length, room, at = 0, used = 0;
  if (self == NULL || !dle_bytes_of(env, arguments[0], &records, &length)) return NULL;
  if (!dle_bytes_of(env, arguments[1], &target, &room)) return NULL;
  for (dle_record record; room >= length && length - at >= RECORD_HEADER; at += record.bytes) {
    dle_parse_log_record(records + at, &record);
    if (record.value_length > MAX_NODE_VALUE || record.bytes > length - at) break;
    if (record.kind != RECORD_PUT && record.kind != RECORD_DELETE) break;
    used += shorten(self, &record, target + used);
  }
  if (at == length) return dle_integer(env, (int32_t)used);
  napi_throw_range_error(env, NULL, "a record is invalid, or the target is too short");
  return NULL;
}

static void finalize(napi_env env, void *data) {
  (void)env;
  free(data);
}

/* createRecordCompressor() */
napi_value dle_create_record_compressor(napi_env env, napi_callback_info info) {
  static const dle_function functions[] = {{"begin", begin}, {"compress", compress}};
  (void)info;
  compressor *self = calloc(1, sizeof *self);
  if (self == NULL) {
    napi_throw_error(env, NULL, "out of memory");
    return NULL;
  }
  dle_lz4_begin(&self->encoder, NULL, 0);
  return dle_object_of(env, functions, sizeof functions / sizeof functions[0], &self->shared,
                       finalize);
}

/* decodeBlock(block, dictionary, target) */
napi_value dle_decode_block(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  size_t given = 3, sizes[3];
  uint8_t *bytes[3];
  napi_get_cb_info(env, info, &given, arguments, NULL, NULL);
  for (int at = 0; at < 3; at++) {
    if (!dle_bytes_of(env, arguments[at], &bytes[at], &sizes[at])) return NULL;
  }
  size_t used = dle_lz4_decode(bytes[0], sizes[0], bytes[1], sizes[1], bytes[2], sizes[2]);
  return dle_integer(env, (int32_t)used);
}
