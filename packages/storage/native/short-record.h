#ifndef DLE_SHORT_RECORD_H
#define DLE_SHORT_RECORD_H

/* The records of a compressed sorted table. src/compression/short-record.ts has the format. */
#include "lz4.h"
#include "record.h"

enum {
  /* The bits of the first byte. */
  SHORT_MARK = 0x80,
  SHORT_MARK_BITS = 0xc0,
  SHORT_WIDE = 0x20,
  SHORT_FORM_SHIFT = 3,
  SHORT_INDEX_BITS = 7,
  /* The two other forms have the numbers of their kinds. */
  FORM_DICTIONARY = 0,
  FORM_COMPRESSED = 3,
  MAX_SHORT_HEADER = 22,
  /* The offsets of the first copy of the dictionary in a file: of its record, and of its bytes. */
  DICTIONARY_RECORD = 64,
  DICTIONARY_START = DICTIONARY_RECORD + 10,
};

static inline int dle_is_short(const uint8_t *at) { return (*at & SHORT_MARK_BITS) == SHORT_MARK; }

static inline size_t short_header_bytes(uint32_t tag) {
  int is_compressed = (tag >> SHORT_FORM_SHIFT & 3) == FORM_COMPRESSED;
  size_t lengths = tag & SHORT_WIDE ? 5 + 3 * is_compressed : 3 + is_compressed;
  return 1 + lengths + (tag & SHORT_INDEX_BITS) + 6;
}

/* Returns how many bytes hold the header of a record of either format for certain. */
static inline size_t dle_head_bytes(size_t available) {
  return available < RECORD_HEADER ? available : RECORD_HEADER;
}

/*
 * Reads the header of a record of either format, and verifies nothing. At least one byte must be
 * available. Returns 0 if the header is longer.
 */
int dle_parse_record(const uint8_t *at, size_t available, dle_record *record);

/* Reads and verifies the header of a short put or delete. Returns as dle_read_header does. */
int dle_read_short_header(const uint8_t *at, size_t available, dle_record *record);

/* As dle_read_header, for a put of either format. At least one byte must be available. */
static inline int dle_read_put(const uint8_t *at, size_t available, dle_record *record) {
  if (!dle_is_short(at)) return dle_read_header(at, available, record);
  return dle_read_short_header(at, available, record) && record->kind == RECORD_PUT;
}

/* Returns the offset up to which a compressed record at `offset` needs the start of its file. */
static inline size_t dle_dictionary_end(size_t offset) {
  return offset < DICTIONARY_START + MAX_DICTIONARY ? offset : DICTIONARY_START + MAX_DICTIONARY;
}

/*
 * Decodes and verifies the value of the compressed record at `at` of a mapped file. Returns 0 if
 * the record or the first copy of the dictionary is damaged.
 */
int dle_decode_value(const uint8_t *file, const uint8_t *at, const dle_record *record,
                     uint8_t *target);

/*
 * Writes the short record at `at` of a mapped file as a record of the log. Its header must be
 * verified. Returns 0 if its payload is damaged.
 */
int dle_expand_record(const uint8_t *file, const uint8_t *at, const dle_record *record,
                      uint8_t *target);

#endif
