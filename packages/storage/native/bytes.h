#ifndef DLE_BYTES_H
#define DLE_BYTES_H

#include <stdint.h>

/* As __builtin_prefetch. GCC removes the calls of a function that only uses the builtin. */
static inline void dle_prefetch(const void *at) {
  __builtin_prefetch(at);
  __asm__ volatile("");
}

/*
 * Loads a byte into the CPU cache. In a loop over many addresses, this is faster than a prefetch,
 * which a processor may drop if it misses the TLB.
 */
static inline void dle_touch(const void *at) { (void)*(const volatile uint8_t *)at; }

static inline uint16_t read16(const uint8_t *at) { return (uint16_t)(at[0] | at[1] << 8); }

static inline uint32_t read32(const uint8_t *at) {
  return (uint32_t)at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

static inline uint64_t read64(const uint8_t *at) {
  return read32(at) | (uint64_t)read32(at + 4) << 32;
}

static inline void write16(uint8_t *at, uint16_t value) {
  at[0] = (uint8_t)value;
  at[1] = (uint8_t)(value >> 8);
}

static inline void write32(uint8_t *at, uint32_t value) {
  for (int byte = 0; byte < 4; byte++) at[byte] = (uint8_t)(value >> (8 * byte));
}

#endif
