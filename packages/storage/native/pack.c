#include "calls.h"
#include "index.h"
#include "pack.h"

/* Bits of a tag, see src/hint-files/packed-block.ts. */
enum {
  TAG_PLACES = 3,
  TAG_INDEX = 4,
  TAG_INDEXES = 12,
  TAG_LENGTH_AND_KIND = 16,
  TAG_LONG_KEY = 32,
  TAG_SIZE_OF_1 = 64,
  TAG_SIZE_OF_3 = 128,
  TAG_SIZE_OF_4 = 192,
  LEAST_INDEX = 3,
  /* The unpacked length of a block leaves out this many bytes of each entry. */
  UNCOUNTED = 4,
};

static const uint32_t FIRST_LENGTH_AND_KIND = (uint32_t)RECORD_PUT << 24;

/* Returns the size of a record of the log, divided by 8. */
static uint32_t usual_size(size_t key, uint32_t length_and_kind) {
  return (uint32_t)(record_bytes(key, length_and_kind & 0xffffff) / OFFSET_STEP);
}

void dle_pack_begin(dle_packer *packer, uint8_t *target, size_t size) {
  memset(target, 0, size);
  *packer = (dle_packer){
      .target = target,
      .size = size,
      .used = BLOCK_HEADER,
      .unpacked = BLOCK_HEADER,
      .length_and_kind = FIRST_LENGTH_AND_KIND,
  };
}

static void put(dle_packer *packer, uint64_t value, uint32_t bytes) {
  for (uint32_t byte = 0; byte < bytes; byte++) {
    packer->target[packer->used++] = (uint8_t)(value >> (8 * byte));
  }
}

static size_t shared_bytes(const dle_packer *packer, const dle_run_entry *entry) {
  size_t most = entry->key_length < packer->key_length ? entry->key_length : packer->key_length;
  size_t shared = 0;
  while (shared < most && packer->key[shared] == entry->key[shared]) shared++;
  return shared;
}

int dle_pack_add(dle_packer *packer, const dle_run_entry *entry) {
  size_t unpacked = packer->unpacked + entry_bytes(entry->key_length) - UNCOUNTED;
  if (unpacked + PLACE * ((size_t)packer->count + 1) > MAX_UNPACKED) return 0;
  size_t shared = shared_bytes(packer, entry), rest = entry->key_length - shared;
  uint32_t place = entry->place_of_record, length_and_kind = entry->length_and_kind;
  uint32_t place_bytes = place == packer->place ? 0 : place < 1u << 24 ? 3 : 4;
  uint32_t index_bytes = LEAST_INDEX;
  while (entry->index >> (8 * index_bytes) != 0) index_bytes++;
  uint32_t says = length_and_kind != packer->length_and_kind;
  uint32_t length_bytes = entry->key_length < 256 ? 1 : 2;
  uint32_t size = entry->stored_bytes / OFFSET_STEP;
  uint32_t size_bytes = size < 256 ? 1 : size < 1u << 21 ? 3 : 4;
  if (size == usual_size(entry->key_length, length_and_kind)) size_bytes = 0;
  size_t head = 1 + place_bytes + index_bytes + (says ? 4 : 0) + size_bytes + 2 * length_bytes;
  if (packer->used + head + rest > packer->size) return 0;
  uint32_t tag = (place_bytes == 0 ? 0 : place_bytes - 2) +
                 (index_bytes - LEAST_INDEX) * TAG_INDEX + (says ? TAG_LENGTH_AND_KIND : 0) +
                 (length_bytes == 1 ? 0 : TAG_LONG_KEY) +
                 (size_bytes < 3 ? size_bytes : size_bytes - 1) * TAG_SIZE_OF_1;
  put(packer, tag, 1);
  put(packer, place, place_bytes);
  put(packer, entry->index, index_bytes);
  if (says) put(packer, length_and_kind, 4);
  put(packer, size, size_bytes);
  put(packer, shared, length_bytes);
  put(packer, rest, length_bytes);
  memcpy(packer->target + packer->used, entry->key + shared, rest);
  packer->used += rest;
  packer->unpacked = unpacked;
  if (packer->count++ == 0) {
    packer->first_key_end = packer->used;
    packer->first_key_length = rest;
  }
  if (length_and_kind >> 24 == RECORD_DELETE) packer->tombstones++;
  packer->place = place + size;
  packer->length_and_kind = length_and_kind;
  packer->key = entry->key;
  packer->key_length = entry->key_length;
  return 1;
}

void dle_pack_results(const dle_packer *packer, double *results) {
  results[0] = packer->count;
  results[1] = (double)(packer->used - BLOCK_HEADER);
  results[2] = packer->tombstones;
  results[3] = (double)(packer->unpacked - BLOCK_HEADER);
  results[4] = (double)(packer->first_key_end - packer->first_key_length);
  results[5] = (double)packer->first_key_end;
}

/* Reads a number of up to 6 bytes. One load is faster than a loop over its bytes. */
static inline uint64_t take(const uint8_t **at, const uint8_t *end, uint32_t bytes) {
  uint64_t value = 0;
  if (end - *at >= 8) {
    value = (read32(*at) | (uint64_t)read32(*at + 4) << 32) & ((1ull << (8 * bytes)) - 1);
  } else {
    for (uint32_t byte = 0; byte < bytes; byte++) value |= (uint64_t)(*at)[byte] << (8 * byte);
  }
  *at += bytes;
  return value;
}

/*
 * A part of a key up to this length is copied with one fixed-size move, which also copies the bytes
 * after it.
 */
enum { SHORT = 16 };

static inline void copy_short(uint8_t *to, const uint8_t *from) {
  uint8_t bytes[SHORT];
  __builtin_memcpy(bytes, from, SHORT);
  __builtin_memcpy(to, bytes, SHORT);
}

/* Returns 0 if the block is damaged. */
static int unpack(const uint8_t *at, const uint8_t *end, uint8_t *target, size_t size,
                  uint32_t count) {
  const size_t places = size - PLACE * (size_t)count;
  size_t used = BLOCK_HEADER, last_length = 0;
  uint32_t place = 0, length_and_kind = FIRST_LENGTH_AND_KIND;
  const uint8_t *last = target;
  for (uint32_t entry = 0; entry < count; entry++) {
    if (at == end) return 0;
    uint32_t tag = *at++, place_bytes = tag & TAG_PLACES;
    if (place_bytes == TAG_PLACES) return 0;
    if (place_bytes != 0) place_bytes += 2;
    uint32_t index_bytes = LEAST_INDEX + (tag & TAG_INDEXES) / TAG_INDEX;
    uint32_t says = tag & TAG_LENGTH_AND_KIND, length_bytes = tag & TAG_LONG_KEY ? 2 : 1;
    uint32_t size_bytes = tag >= TAG_SIZE_OF_4 ? 4 : tag >= TAG_SIZE_OF_3 ? 3 : tag / TAG_SIZE_OF_1;
    uint32_t head = place_bytes + index_bytes + (says ? 4 : 0) + size_bytes + 2 * length_bytes;
    if ((size_t)(end - at) < head) return 0;
    if (place_bytes != 0) place = (uint32_t)take(&at, end, place_bytes);
    uint64_t index = take(&at, end, index_bytes);
    if (says) length_and_kind = (uint32_t)take(&at, end, 4);
    uint32_t kind = length_and_kind >> 24, stored = (uint32_t)take(&at, end, size_bytes);
    size_t shared = take(&at, end, length_bytes), rest = take(&at, end, length_bytes);
    size_t key = shared + rest;
    if (kind != RECORD_PUT && kind != RECORD_DELETE) return 0;
    if (shared > last_length || key > MAX_KEY || rest > (size_t)(end - at)) return 0;
    size_t next = used + entry_bytes(key);
    if (next > places) return 0;
    uint8_t *to = target + used;
    if (shared <= SHORT && rest <= SHORT && end - at >= SHORT && next + SHORT <= places) {
      copy_short(to + ENTRY, last);
      copy_short(to + ENTRY + shared, at);
      write32(to + ENTRY + key, 0);
    } else {
      write32(target + next - 4, 0);
      memcpy(to + ENTRY, last, shared);
      memcpy(to + ENTRY + shared, at, rest);
    }
    write32(to, place);
    write32(to + ENTRY_INDEX, (uint32_t)index);
    write32(to + ENTRY_INDEX + 4, (uint32_t)(index >> 32) | (uint32_t)key << 16);
    write32(to + ENTRY_VALUE_LENGTH, length_and_kind);
    if (size_bytes == 0) stored = usual_size(key, length_and_kind);
    write32(to + ENTRY_STORED_BYTES, stored * OFFSET_STEP);
    at += rest;
    uint32_t step = (uint32_t)(used / PLACE_STEP);
    target[places + PLACE * (size_t)entry] = (uint8_t)step;
    target[places + PLACE * (size_t)entry + 1] = (uint8_t)(step >> 8);
    place += stored;
    last = to + ENTRY;
    last_length = key;
    used = next;
  }
  return at == end && used == places;
}

napi_value dle_unpack_block(napi_env env, napi_callback_info info) {
  napi_value arguments[3], outcome;
  size_t given = 3, length, size;
  uint8_t *packed, *target;
  uint32_t count;
  napi_get_cb_info(env, info, &given, arguments, NULL, NULL);
  if (given < 3 || !dle_bytes_of(env, arguments[0], &packed, &length)) return NULL;
  if (!dle_bytes_of(env, arguments[1], &target, &size)) return NULL;
  if (!dle_number_of(env, arguments[2], &count)) return NULL;
  int fits = length >= BLOCK_HEADER && size >= BLOCK_HEADER + PLACE * (size_t)count;
  int unpacked = fits && unpack(packed + BLOCK_HEADER, packed + length, target, size, count);
  napi_get_boolean(env, unpacked, &outcome);
  return outcome;
}
