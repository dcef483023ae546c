#include "short-record.h"

#include <string.h>

#include "crc32.h"

static inline uint32_t read24(const uint8_t *at) { return read32(at) & 0xffffff; }

int dle_parse_record(const uint8_t *at, size_t available, dle_record *record) {
  if (!dle_is_short(at)) {
    if (available >= RECORD_HEADER) dle_parse_log_record(at, record);
    return available >= RECORD_HEADER;
  }
  const uint32_t tag = *at, form = tag >> SHORT_FORM_SHIFT & 3, is_wide = tag & SHORT_WIDE;
  const size_t header = short_header_bytes(tag), index_bytes = tag & SHORT_INDEX_BITS;
  if (available < header) return 0;
  record->key_length = is_wide ? read16(at + 1) : at[1];
  record->value_length = is_wide ? read24(at + 3) : read16(at + 2);
  record->key = at + header;
  record->value = record->key + record->key_length;
  record->is_compressed = form == FORM_COMPRESSED;
  record->kind = record->is_compressed ? RECORD_PUT : form;
  if (record->is_compressed) record->bytes = 8 * (is_wide ? read24(at + 6) : at[4]);
  else record->bytes = (header + record->key_length + record->value_length + 7) & ~7u;
  /* The header has ten bytes or more, so these eight are a part of it. */
  uint64_t last = read64(record->key - 8);
  record->checksum = (uint32_t)(last >> 16);
  record->index = 0;
  for (size_t byte = 0; byte < index_bytes; byte++) {
    record->index = record->index << 8 | record->key[-7 - (ptrdiff_t)byte];
  }
  return 1;
}

int dle_read_short_header(const uint8_t *at, size_t available, dle_record *record) {
  if (!dle_parse_record(at, available, record)) return 0;
  const size_t header = (size_t)(record->key - at);
  if ((uint16_t)dle_crc32(0, at, header - 2) != read16(record->key - 2)) return 0;
  if (record->key_length > MAX_KEY || record->value_length > MAX_NODE_VALUE) return 0;
  if (record->bytes < header + record->key_length || record->bytes > available) return 0;
  if (record->index == 0 || record->index > MAX_SAFE_INTEGER) return 0;
  return record->kind == RECORD_PUT || (record->kind == RECORD_DELETE && record->value_length == 0);
}

int dle_decode_value(const uint8_t *file, const uint8_t *at, const dle_record *record,
                     uint8_t *target) {
  /* The checksum of the value also proves that the dictionary and its length are right. */
  size_t length = 0;
  if (at - file >= DICTIONARY_START && file[DICTIONARY_RECORD] == SHORT_MARK) {
    length = read16(file + DICTIONARY_RECORD + 2);
    if (DICTIONARY_START + length > dle_dictionary_end((size_t)(at - file))) return 0;
  }
  const uint8_t *dictionary = length == 0 ? file : file + DICTIONARY_START;
  const size_t room = (size_t)(at + record->bytes - record->value);
  const size_t used =
      dle_lz4_decode(record->value, room, dictionary, length, target, record->value_length);
  if (used == 0 || room - used >= 8) return 0;
  /* The padding is in the highest bytes of the last eight. */
  if (used < room && read64(at + record->bytes - 8) >> (64 - 8 * (room - used)) != 0) return 0;
  uint32_t of_key = dle_crc32(0, record->key, record->key_length);
  return dle_crc32(of_key, target, record->value_length) == record->checksum;
}

int dle_expand_record(const uint8_t *file, const uint8_t *at, const dle_record *record,
                      uint8_t *target) {
  uint8_t *key = target + RECORD_HEADER, *value = key + record->key_length;
  memset(target + record_bytes(record->key_length, record->value_length) - 8, 0, 8);
  write32(target, RECORD_BEGIN | record->kind << 24);
  write32(target + 4, 1 | record->key_length << 16);
  write32(target + 8, record->value_length);
  write32(target + 12, record->checksum);
  write32(target + 16, (uint32_t)record->index);
  write32(target + 20, (uint32_t)(record->index >> 32));
  memset(target + 24, 0, 8);
  write32(target + 32, dle_crc32(0, target, RECORD_HEADER - 4));
  memcpy(key, record->key, record->key_length);
  if (record->is_compressed) return dle_decode_value(file, at, record, value);
  memcpy(value, record->value, record->value_length);
  return dle_payload_is_intact(at, record);
}
