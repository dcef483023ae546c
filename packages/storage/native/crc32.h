#ifndef DLE_CRC32_H
#define DLE_CRC32_H

#include <stddef.h>
#include <stdint.h>

/* Continues the CRC-32 `seed` with `length` bytes. `seed` is 0 at the beginning. */
uint32_t dle_crc32(uint32_t seed, const uint8_t *bytes, size_t length);

#endif
