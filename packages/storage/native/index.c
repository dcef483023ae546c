#define _GNU_SOURCE
#include "index.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static inline uint32_t rotate(uint32_t word, int by) { return word << by | word >> (32 - by); }

/* HalfSipHash-1-3, see src/key-index/half-sip-hash.ts. */
uint32_t dle_hash_key(uint32_t seed_low, uint32_t seed_high, const uint8_t *key, size_t length) {
  uint32_t v0 = seed_low, v1 = seed_high;
  uint32_t v2 = 0x6c796765 ^ v0, v3 = 0x74656462 ^ v1;
#define ROUND                                   \
  do {                                          \
    v0 += v1, v1 = rotate(v1, 5) ^ v0;          \
    v0 = rotate(v0, 16);                        \
    v2 += v3, v3 = rotate(v3, 8) ^ v2;          \
    v0 += v3, v3 = rotate(v3, 7) ^ v0;          \
    v2 += v1, v1 = rotate(v1, 13) ^ v2;         \
    v2 = rotate(v2, 16);                        \
  } while (0)
  size_t whole = length & ~(size_t)3;
  for (size_t at = 0; at < whole; at += 4) {
    uint32_t word = read32(key + at);
    v3 ^= word;
    ROUND;
    v0 ^= word;
  }
  uint32_t last = (uint32_t)length << 24;
  for (size_t at = whole; at < length; at++) last |= (uint32_t)key[at] << (8 * (at - whole));
  v3 ^= last;
  ROUND;
  v0 ^= last;
  v2 ^= 0xff;
  ROUND;
  ROUND;
  ROUND;
#undef ROUND
  return v1 ^ v3;
}

/*
 * During recovery, the first read of a record takes this many bytes: its header and a key of up to
 * 156 bytes.
 */
enum { FIRST_READ = 192 };

/* Returns the file descriptor for the segment of an entry during recovery, and -1 otherwise. */
static int descriptor_of(const dle_index *index, const uint32_t *entry) {
  uint32_t slot = dle_entry_slot(entry);
  return slot < index->descriptor_count ? index->descriptors[slot] : -1;
}

void dle_request_head(const dle_index *index, const uint32_t *entry) {
  int fd = descriptor_of(index, entry);
  if (fd < 0) return;
#ifdef POSIX_FADV_WILLNEED
  posix_fadvise(fd, (off_t)dle_entry_offset(entry), FIRST_READ, POSIX_FADV_WILLNEED);
#endif
}

/*
 * Returns the header and the key of the record of an entry, from the map or, during recovery, from
 * the file. Returns NULL if neither can be read.
 */
static const uint8_t *entry_head(dle_index *index, const uint32_t *entry, dle_record *record) {
  size_t available;
  const uint8_t *at = dle_entry_record(index, entry, &available);
  if (at != NULL) return dle_read_put(at, available, record) ? at : NULL;
  int fd = descriptor_of(index, entry);
  if (fd < 0) return NULL;
  for (size_t wanted = FIRST_READ;; wanted = (size_t)(record->value - index->head)) {
    ssize_t count = pread(fd, index->head, wanted, (off_t)dle_entry_offset(entry));
    /* Only the key is needed, so the value may be longer than `head`. */
    if (count <= 0 || !dle_parse_record(index->head, (size_t)count, record)) return NULL;
    if (!dle_read_put(index->head, SIZE_MAX, record)) return NULL;
    if (count >= record->value - index->head) return index->head;
    if (wanted > FIRST_READ) return NULL;
  }
}

uint32_t dle_find_begin(const dle_index *index, const uint8_t *key, size_t length) {
  uint32_t hash = dle_hash(index, key, length);
  if (index->page_table != NULL) dle_prefetch_buckets(index, hash);
  return hash;
}

int64_t dle_find(const dle_index *index, uint32_t hash, const uint8_t *key, size_t length,
                 dle_record *record, uint32_t *slot, size_t *offset) {
  if (index->page_table == NULL) return DLE_ASK;
  dle_search search = dle_search_begin(index, hash);
  for (uint32_t *entry; (entry = dle_search_next(&search)) != NULL;) {
    size_t available;
    const uint8_t *at = dle_entry_record(index, entry, &available);
    if (at == NULL) return DLE_ASK;
    /* Prefetches the next cache lines of the record while the header is verified. */
    __builtin_prefetch(at + 64);
    __builtin_prefetch(at + 128);
    __builtin_prefetch(at + 192);
    dle_map *map = index->maps[dle_entry_slot(entry)];
    if (index->checks_page_cache &&
        !dle_has_record(map, dle_entry_offset(entry), 1, dle_look_now(index))) {
      return DLE_ASK;
    }
    if (!dle_read_mapped(map, at, record)) return DLE_ASK;
    if (record->key_length != length || memcmp(record->key, key, length) != 0) {
      /*
       * The record has another key. That is normal if both keys have the same tag and home bucket.
       * Otherwise the entry points to a wrong record, and TypeScript has to decide.
       */
      uint32_t differs = dle_hash(index, record->key, record->key_length) ^ hash;
      if ((differs & TAG_AND_HOME) != 0) return DLE_ASK;
      continue;
    }
    *slot = dle_entry_slot(entry);
    *offset = dle_entry_offset(entry);
    return record->value_length;
  }
  return DLE_ABSENT;
}

static void set_position(uint32_t *entry, uint32_t signature, uint32_t slot, uint32_t offset) {
  entry[0] = slot << OFFSET_BITS | offset / OFFSET_STEP;
  entry[1] = signature << HIGH_SLOT_BITS | slot >> LOW_SLOT_BITS;
}

/* As bringGapCloser in index-page.ts. `gap` and the result count words from `home`. */
static int bring_gap_closer(uint32_t *home, int gap, int moves) {
  for (int last = gap / BUCKET_WORDS; last >= DISTANCES; last = gap / BUCKET_WORDS) {
    int end = last * BUCKET_WORDS, at = end - (DISTANCES - 1) * BUCKET_WORDS;
    for (; at < end; at += 2) {
      int distance = (int)(home[at + 1] >> HIGH_SLOT_BITS) % DISTANCES;
      if (distance + last - at / BUCKET_WORDS < DISTANCES) break;
    }
    if (at == end) return -1;
    if (moves) {
      home[gap] = home[at];
      home[gap + 1] = home[at + 1] + ((uint32_t)(last - at / BUCKET_WORDS) << HIGH_SLOT_BITS);
    }
    gap = at;
  }
  return gap;
}

int dle_add(dle_index *index, uint32_t hash, uint32_t slot, uint32_t offset) {
  uint32_t *home = dle_home_bucket(index, hash), *bucket = home;
  uint32_t distance = 0, used = 0;
  for (; dle_is_full(bucket); bucket += BUCKET_WORDS) {
    if (++distance == FULL_RUN) return 0;
    if ((hash & (HOME_BUCKETS - 1)) + distance == PAGE_WORDS / BUCKET_WORDS) return 0;
  }
#pragma GCC unroll 7
  for (int at = 0; at < BUCKET_WORDS - 2; at += 2) used += bucket[at] != 0;
  int gap = (int)(distance * BUCKET_WORDS + 2 * used);
  if (distance >= DISTANCES) {
    if (bring_gap_closer(home, gap, 0) < 0) return 0;
    gap = bring_gap_closer(home, gap, 1);
    distance = (uint32_t)gap / BUCKET_WORDS;
  }
  set_position(home + gap, (hash >> (32 - TAG_BITS)) * DISTANCES + distance, slot, offset);
  return 1;
}

/*
 * Finds the entry of `key`, and takes its record out of the live bytes. Returns 1, 0 if the key
 * does not exist, or DLE_ASK.
 */
static inline int release_old(dle_index *index, uint32_t hash, const uint8_t *key, size_t length,
                              uint32_t **found) {
  dle_search search = dle_search_begin(index, hash);
  for (uint32_t *entry; (entry = dle_search_next(&search)) != NULL;) {
    dle_record record;
    const uint8_t *at = entry_head(index, entry, &record);
    if (at == NULL) return DLE_ASK;
    if (record.key_length != length || memcmp(record.key, key, length) != 0) {
      /*
       * A hash collision is handled as in dle_find. The key of the record is trusted only if its
       * payload is intact. Where that cannot be seen, a damaged key would need the same hash.
       */
      uint32_t differs = dle_hash(index, record.key, record.key_length) ^ hash;
      int is_unseen = at == index->head || record.is_compressed;
      int is_whole = is_unseen || dle_payload_is_intact(at, &record);
      if (!is_whole || (differs & TAG_AND_HOME) != 0) return DLE_ASK;
      continue;
    }
    index->live[dle_entry_slot(entry)] -= record.bytes;
    *found = entry;
    return 1;
  }
  return 0;
}

int dle_put(dle_index *index, uint32_t hash, const uint8_t *key, size_t length, uint32_t slot,
            uint32_t offset, uint32_t bytes) {
  uint32_t *entry;
  int existed = release_old(index, hash, key, length, &entry);
  if (existed == DLE_ASK) return DLE_ASK;
  if (existed) set_position(entry, entry[1] >> HIGH_SLOT_BITS, slot, offset);
  else if (!dle_add(index, hash, slot, offset)) return DLE_ASK;
  index->live[slot] += bytes;
  return existed;
}

/* Returns an entry of a later bucket that may move back into `bucket`, or NULL. */
static uint32_t *entry_to_move_back(uint32_t *bucket, const uint32_t *page_end) {
  const uint32_t *end = bucket + DISTANCES * BUCKET_WORDS;
  for (uint32_t *entry = bucket + BUCKET_WORDS; entry < end && entry < page_end; entry += 2) {
    /* A free entry has the distance 0. */
    if ((entry[1] >> HIGH_SLOT_BITS) % DISTANCES >= (entry - bucket) / BUCKET_WORDS) return entry;
  }
  return NULL;
}

/* As `remove` in src/key-index/index-page.ts. */
static void remove_entry(uint32_t *page, uint32_t *gap) {
  for (;;) {
    uint32_t *bucket = gap - (gap - page) % BUCKET_WORDS, *last = gap;
    int was_full = dle_is_full(bucket);
    while (last + 2 < bucket + BUCKET_WORDS && last[2] != 0) last += 2;
    gap[0] = last[0], gap[1] = last[1];
    last[0] = last[1] = 0;
    gap = was_full ? entry_to_move_back(bucket, page + PAGE_WORDS) : NULL;
    if (gap == NULL) return;
    last[0] = gap[0];
    last[1] = gap[1] - ((uint32_t)((gap - bucket) / BUCKET_WORDS) << HIGH_SLOT_BITS);
  }
}

int dle_delete(dle_index *index, uint32_t hash, const uint8_t *key, size_t length, uint32_t slot,
               uint32_t bytes) {
  uint32_t *entry;
  int existed = release_old(index, hash, key, length, &entry);
  if (existed == DLE_ASK) return DLE_ASK;
  if (existed) remove_entry(dle_page_of(index, hash), entry);
  index->live[MAX_SLOTS + slot] += bytes;
  return existed;
}
