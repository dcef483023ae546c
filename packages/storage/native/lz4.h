#ifndef DLE_LZ4_H
#define DLE_LZ4_H

/* The block format of LZ4, with a dictionary. src/compression/ has the same in TypeScript. */
#include <stddef.h>
#include <stdint.h>

enum { MAX_DICTIONARY = 32 * 1024, DICTIONARY_HASH_BITS = 15, RECENT_HASH_BITS = 12 };

typedef struct {
  uint32_t dictionary_length;
  /* `recent` has the positions of the current input plus this number. Lower ones are outdated. */
  uint32_t base;
  /* The last position of each hash in the dictionary, and for each position the one before, plus 1. */
  uint16_t heads[1 << DICTIONARY_HASH_BITS];
  uint16_t earlier[MAX_DICTIONARY];
  uint32_t recent[1 << RECENT_HASH_BITS];
  uint8_t dictionary[MAX_DICTIONARY];
} dle_lz4_encoder;

/* Copies and indexes a dictionary of at most MAX_DICTIONARY bytes. */
void dle_lz4_begin(dle_lz4_encoder *encoder, const uint8_t *dictionary, size_t length);

/* Returns the size of the block, or 0 if it needs more than `room` bytes. */
size_t dle_lz4_encode(dle_lz4_encoder *encoder, const uint8_t *input, size_t length,
                      uint8_t *target, size_t room);

/*
 * Decodes the block at the start of `block` into exactly `length` bytes. Returns the size of the
 * block, or 0 if it is invalid. It stays within all three buffers, whatever the block holds.
 */
size_t dle_lz4_decode(const uint8_t *block, size_t available, const uint8_t *dictionary,
                      size_t dictionary_length, uint8_t *target, size_t length);

#endif
