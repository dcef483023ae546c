#include "lz4.h"

#include <string.h>

#include "bytes.h"

enum {
  MIN_MATCH = 4,
  MAX_DISTANCE = 65535,
  /* The format ends with this many literals, and no match begins in its last LAST_BYTES. */
  LAST_LITERALS = 5,
  LAST_BYTES = 12,
  /* A length of this size in a token continues in further bytes. */
  LONG = 15,
  /* The places of the dictionary that are tried for one match. */
  CANDIDATES = 4,
  /* After each 2^SKIP_SHIFT bytes without a match, the search takes longer steps. */
  SKIP_SHIFT = 5,
  /* The decoder copies in steps of this size where the buffers have room behind the bytes. */
  STEP = 16,
};

static inline uint32_t hash_at(const uint8_t *at) { return read32(at) * 2654435761u; }

void dle_lz4_begin(dle_lz4_encoder *encoder, const uint8_t *dictionary, size_t length) {
  encoder->dictionary_length = (uint32_t)length;
  encoder->base = 1;
  memset(encoder->heads, 0, sizeof encoder->heads);
  memset(encoder->recent, 0, sizeof encoder->recent);
  if (length > 0) memcpy(encoder->dictionary, dictionary, length);
  for (size_t at = 0; at + MIN_MATCH <= length; at++) {
    uint16_t *head = &encoder->heads[hash_at(dictionary + at) >> (32 - DICTIONARY_HASH_BITS)];
    encoder->earlier[at] = *head;
    *head = (uint16_t)(at + 1);
  }
}

/* Returns how many of the first `most` bytes are equal, up to the first difference. */
static inline size_t match_length(const uint8_t *a, const uint8_t *b, size_t most) {
  size_t same = 0;
  for (; same + 8 <= most; same += 8) {
    uint64_t differs = read64(a + same) ^ read64(b + same);
    if (differs != 0) return same + (size_t)__builtin_ctzll(differs) / 8;
  }
  while (same < most && a[same] == b[same]) same++;
  return same;
}

typedef struct {
  size_t length;
  size_t distance;
} match;

/* Returns the longest match for the bytes from `at` to `end` of the input. */
static inline match find_match(dle_lz4_encoder *encoder, const uint8_t *input, size_t at,
                               size_t end) {
  match best = {MIN_MATCH - 1, 0};
  const uint32_t hash = hash_at(input + at);
  uint32_t *recent = &encoder->recent[hash >> (32 - RECENT_HASH_BITS)];
  size_t distance = encoder->base + at - *recent;
  if (*recent >= encoder->base && distance <= MAX_DISTANCE) {
    size_t length = match_length(input + at, input + at - distance, end - at);
    if (length > best.length) best = (match){length, distance};
  }
  *recent = encoder->base + (uint32_t)at;
  size_t place = encoder->heads[hash >> (32 - DICTIONARY_HASH_BITS)];
  for (int left = CANDIDATES; left > 0 && place != 0; left--, place = encoder->earlier[place - 1]) {
    size_t behind = encoder->dictionary_length - (place - 1);
    if (at + behind > MAX_DISTANCE) break;
    size_t most = end - at < behind ? end - at : behind;
    size_t length = match_length(input + at, encoder->dictionary + place - 1, most);
    if (length > best.length) best = (match){length, at + behind};
  }
  return best;
}

/* Returns the byte that lies `distance` before `at`, in the input or in the dictionary, or -1. */
static inline int byte_before(const dle_lz4_encoder *encoder, const uint8_t *input, size_t at,
                              size_t distance) {
  if (distance <= at) return input[at - distance];
  if (distance - at > encoder->dictionary_length) return -1;
  return encoder->dictionary[encoder->dictionary_length - (distance - at)];
}

static inline size_t length_bytes(size_t length) {
  return length < LONG ? 0 : 1 + (length - LONG) / 255;
}

static inline uint8_t *put_length(uint8_t *to, size_t length) {
  if (length < LONG) return to;
  for (length -= LONG; length >= 255; length -= 255) *to++ = 255;
  *to++ = (uint8_t)length;
  return to;
}

/* Writes a token and its literals. `more` is the length of the match beyond MIN_MATCH. */
static inline uint8_t *put_literals(uint8_t *to, const uint8_t *from, size_t count, size_t more) {
  *to++ = (uint8_t)((count < LONG ? count : LONG) << 4 | (more < LONG ? more : LONG));
  to = put_length(to, count);
  memcpy(to, from, count);
  return to + count;
}

size_t dle_lz4_encode(dle_lz4_encoder *encoder, const uint8_t *input, size_t length,
                      uint8_t *target, size_t room) {
  uint8_t *to = target;
  size_t done = 0;
  if (encoder->base > INT32_MAX - length) {
    memset(encoder->recent, 0, sizeof encoder->recent);
    encoder->base = 1;
  }
  for (size_t at = 0; at + LAST_BYTES <= length;) {
    match found = find_match(encoder, input, at, length - LAST_LITERALS);
    if (found.distance == 0) {
      at += 1 + ((at - done) >> SKIP_SHIFT);
      continue;
    }
    while (at > done && input[at - 1] == byte_before(encoder, input, at - 1, found.distance)) {
      at--;
      found.length++;
    }
    size_t count = at - done, more = found.length - MIN_MATCH;
    if (3 + length_bytes(count) + count + length_bytes(more) > room - (size_t)(to - target)) break;
    to = put_literals(to, input + done, count, more);
    write16(to, (uint16_t)found.distance);
    to = put_length(to + 2, more);
    done = at += found.length;
  }
  encoder->base += (uint32_t)length;
  size_t count = length - done;
  if (1 + length_bytes(count) + count > room - (size_t)(to - target)) return 0;
  return (size_t)(put_literals(to, input + done, count, 0) - target);
}

/* Adds the further bytes of a length. Returns 0 if the block ends within them. */
static inline int take_length(const uint8_t **at, const uint8_t *end, size_t *length) {
  for (uint8_t byte = 255; byte == 255; *length += byte) {
    if (*at == end) return 0;
    byte = *(*at)++;
  }
  return 1;
}

/* Copies `count` bytes, and up to STEP more. */
static inline void copy_steps(uint8_t *to, const uint8_t *from, size_t count) {
  size_t at = 0;
  do __builtin_memcpy(to + at, from + at, STEP);
  while ((at += STEP) < count);
}

size_t dle_lz4_decode(const uint8_t *block, size_t available, const uint8_t *dictionary,
                      size_t dictionary_length, uint8_t *target, size_t length) {
  const uint8_t *at = block, *const end = block + available;
  uint8_t *to = target, *const to_end = target + length;
  while (at < end) {
    const size_t token = *at++;
    size_t count = token >> 4;
    if (count == LONG && !take_length(&at, end, &count)) return 0;
    if (count + STEP <= (size_t)(end - at) && count + STEP <= (size_t)(to_end - to)) {
      copy_steps(to, at, count);
    } else {
      if (count > (size_t)(end - at) || count > (size_t)(to_end - to)) return 0;
      for (size_t byte = 0; byte < count; byte++) to[byte] = at[byte];
      if (to + count == to_end) return (token & LONG) == 0 ? (size_t)(at + count - block) : 0;
      if ((size_t)(end - at) < count + 2) return 0;
    }
    to += count;
    const size_t distance = read16(at + count), made = (size_t)(to - target);
    at += count + 2;
    count = token & LONG;
    if (count == LONG && !take_length(&at, end, &count)) return 0;
    count += MIN_MATCH;
    if (count > (size_t)(to_end - to) || distance == 0) return 0;
    const int has_room = count + STEP <= (size_t)(to_end - to);
    if (distance > made) {
      const size_t behind = distance - made;
      if (behind > dictionary_length) return 0;
      const uint8_t *from = dictionary + dictionary_length - behind;
      const size_t part = count < behind ? count : behind;
      if (has_room && count + STEP <= behind) copy_steps(to, from, count);
      else memcpy(to, from, part);
      to += part;
      count -= part;
      if (count == 0) continue;
    }
    const uint8_t *from = to - distance;
    if (has_room && distance >= STEP) {
      copy_steps(to, from, count);
      to += count;
      continue;
    }
    /* A match that overlaps its own output repeats a pattern, which doubles with each copy. */
    while (count > 0) {
      const size_t part = count < (size_t)(to - from) ? count : (size_t)(to - from);
      memcpy(to, from, part);
      to += part;
      count -= part;
    }
  }
  return 0;
}
