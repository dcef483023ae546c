/*
 * CRC-32 (IEEE 802.3, reflected). Short inputs, and the last bytes of long ones, use slicing-by-8
 * (Kounavis and Berry, 2005). Processors with carry-less multiplication fold 16 bytes at a time
 * (Gopal et al., "Fast CRC Computation for Generic Polynomials Using PCLMULQDQ Instruction", 2009).
 * For a common record of 100 to 200 bytes, that takes a quarter of the time.
 */
#include <string.h>

#include "bytes.h"
#include "crc32.h"

#define POLYNOMIAL 0xedb88320u

static uint32_t tables[8][256];

#if defined(__x86_64__) && (defined(__GNUC__) || defined(__clang__))
#define HAS_FOLDING 1
#include <immintrin.h>
static int can_fold;
#endif

/* Fills the tables when the library is loaded. They are read-only afterwards. */
__attribute__((constructor)) static void prepare(void) {
  for (uint32_t byte = 0; byte < 256; byte++) {
    uint32_t crc = byte;
    for (int bit = 0; bit < 8; bit++) crc = (crc >> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
    tables[0][byte] = crc;
  }
  for (int slice = 1; slice < 8; slice++) {
    for (int byte = 0; byte < 256; byte++) {
      uint32_t before = tables[slice - 1][byte];
      tables[slice][byte] = (before >> 8) ^ tables[0][before & 0xff];
    }
  }
#ifdef HAS_FOLDING
  __builtin_cpu_init();
  can_fold = __builtin_cpu_supports("pclmul") && __builtin_cpu_supports("sse4.1");
#endif
}

static uint32_t by_slices(uint32_t crc, const uint8_t *bytes, size_t length) {
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
  while (length >= 8) {
    uint32_t low, high;
    memcpy(&low, bytes, 4);
    memcpy(&high, bytes + 4, 4);
    low ^= crc;
    crc = tables[7][low & 0xff] ^ tables[6][(low >> 8) & 0xff] ^ tables[5][(low >> 16) & 0xff] ^
          tables[4][low >> 24] ^ tables[3][high & 0xff] ^ tables[2][(high >> 8) & 0xff] ^
          tables[1][(high >> 16) & 0xff] ^ tables[0][high >> 24];
    bytes += 8;
    length -= 8;
  }
  if (length >= 4) {
    crc ^= read32(bytes);
    crc = tables[3][crc & 0xff] ^ tables[2][(crc >> 8) & 0xff] ^ tables[1][(crc >> 16) & 0xff] ^
          tables[0][crc >> 24];
    bytes += 4;
    length -= 4;
  }
#endif
  while (length-- > 0) crc = (crc >> 8) ^ tables[0][(crc ^ *bytes++) & 0xff];
  return crc;
}

#ifdef HAS_FOLDING
/*
 * Folds `length` bytes, which must be a positive multiple of 16. The constants are from the paper.
 */
__attribute__((target("pclmul,sse4.1"))) static uint32_t by_folding(uint32_t crc,
                                                                    const uint8_t *bytes,
                                                                    size_t length) {
  const __m128i by64 = _mm_set_epi64x(0x01c6e41596, 0x0154442bd4);
  const __m128i by16 = _mm_set_epi64x(0x00ccaa009e, 0x01751997d0);
  const __m128i *at = (const __m128i *)bytes;
  __m128i sum = _mm_xor_si128(_mm_loadu_si128(at), _mm_cvtsi32_si128((int)crc));
  size_t blocks = length / 16;
  if (blocks >= 8) {
    __m128i b = _mm_loadu_si128(at + 1), c = _mm_loadu_si128(at + 2), d = _mm_loadu_si128(at + 3);
    at += 4;
    blocks -= 4;
    while (blocks >= 4) {
      __m128i low;
#define FOLD64(x, n)                                                                      \
  low = _mm_clmulepi64_si128(x, by64, 0x00);                                              \
  x = _mm_xor_si128(_mm_xor_si128(_mm_clmulepi64_si128(x, by64, 0x11), _mm_loadu_si128(at + n)), \
                    low)
      FOLD64(sum, 0);
      FOLD64(b, 1);
      FOLD64(c, 2);
      FOLD64(d, 3);
#undef FOLD64
      at += 4;
      blocks -= 4;
    }
#define FOLD16(next)                                                                         \
  sum = _mm_xor_si128(_mm_xor_si128(_mm_clmulepi64_si128(sum, by16, 0x11), next),            \
                      _mm_clmulepi64_si128(sum, by16, 0x00))
    FOLD16(b);
    FOLD16(c);
    FOLD16(d);
    blocks += 1;
  } else {
    at += 1;
  }
  while (--blocks > 0) {
    __m128i next = _mm_loadu_si128(at++);
    FOLD16(next);
  }
#undef FOLD16
  /* Reduces 128 bits to 64 and then to 32 (Barrett). */
  const __m128i low32 = _mm_setr_epi32(-1, 0, -1, 0);
  __m128i high = _mm_clmulepi64_si128(sum, by16, 0x10);
  sum = _mm_xor_si128(_mm_srli_si128(sum, 8), high);
  const __m128i by4 = _mm_set_epi64x(0, 0x0163cd6124);
  high = _mm_srli_si128(sum, 4);
  sum = _mm_xor_si128(_mm_clmulepi64_si128(_mm_and_si128(sum, low32), by4, 0x00), high);
  const __m128i barrett = _mm_set_epi64x(0x01f7011641, 0x01db710641);
  __m128i quotient = _mm_clmulepi64_si128(_mm_and_si128(sum, low32), barrett, 0x10);
  quotient = _mm_clmulepi64_si128(_mm_and_si128(quotient, low32), barrett, 0x00);
  return (uint32_t)_mm_extract_epi32(_mm_xor_si128(sum, quotient), 1);
}
#endif

uint32_t dle_crc32(uint32_t seed, const uint8_t *bytes, size_t length) {
  uint32_t crc = ~seed;
#ifdef HAS_FOLDING
  if (length >= 32 && can_fold) {
    size_t whole = length & ~(size_t)15;
    crc = by_folding(crc, bytes, whole);
    bytes += whole;
    length -= whole;
  }
#endif
  return ~by_slices(crc, bytes, length);
}
