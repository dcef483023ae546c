#ifndef DLE_INDEX_H
#define DLE_INDEX_H

#include <node_api.h>

#include "map.h"
#include "page-cache.h"
#include "record.h"

/*
 * The hash table pages of a KeyIndex (src/key-index/index-page.ts has the layout), and the memory
 * maps of the segments. TypeScript owns the pages and splits them. C finds and removes entries, and
 * adds entries to pages with free space.
 */
enum {
  TAG_BITS = 18,
  DISTANCES = 8,
  FULL_RUN = 32,
  HIGH_SLOT_BITS = 11,
  LOW_SLOT_BITS = 5,
  OFFSET_BITS = 27,
  OFFSET_STEP = 8,
  HOME_BUCKETS = 1024,
  BUCKET_WORDS = 16,
  PAGE_WORDS = (HOME_BUCKETS + DISTANCES - 1) * BUCKET_WORDS,
  SLAB_BYTES = 4 * 1024 * 1024,
  SLAB_PAGES = SLAB_BYTES / (PAGE_WORDS * 4),
};

/* The bits of a hash that the index stores for an entry: its tag, and its home bucket. */
#define TAG_AND_HOME (~((1u << (32 - TAG_BITS)) - 1) | (HOME_BUCKETS - 1))

typedef struct {
  uint32_t seed_low;
  uint32_t seed_high;
  const uint32_t *page_table;
  uint32_t depth;
  uint32_t **slabs;
  uint32_t slab_count;
  dle_map **maps;
  uint32_t map_count;
  /* Maps of deleted segments, which are unmapped in steps. */
  dle_map *unmapping;
  /*
   * Used during recovery: file descriptors by slot (-1 if there is none), and the last record that
   * was read from one.
   */
  int *descriptors;
  uint32_t descriptor_count;
  uint8_t head[RECORD_HEADER + MAX_KEY];
  /* Live bytes of each segment by slot, followed by the bytes of deletes by slot (LiveBytes). */
  double *live;
  /* If set, a lookup returns DLE_ASK for a record that is not in the page cache. */
  int checks_page_cache;
} dle_index;

uint32_t dle_hash_key(uint32_t seed_low, uint32_t seed_high, const uint8_t *key, size_t length);

static inline uint32_t dle_hash(const dle_index *index, const uint8_t *key, size_t length) {
  return dle_hash_key(index->seed_low, index->seed_high, key, length);
}

enum {
  /* The key does not exist. */
  DLE_ABSENT = -1,
  /* TypeScript has to decide, for example because of damage, a missing map or a full page. */
  DLE_ASK = -2,
};

static inline uint32_t *dle_page_of(const dle_index *index, uint32_t hash) {
  uint32_t page = index->page_table[hash >> (32 - index->depth)];
  return index->slabs[page / SLAB_PAGES] + (size_t)(page % SLAB_PAGES) * PAGE_WORDS;
}

static inline uint32_t *dle_home_bucket(const dle_index *index, uint32_t hash) {
  return dle_page_of(index, hash) + (hash & (HOME_BUCKETS - 1)) * BUCKET_WORDS;
}

/* Prefetches the home bucket, and the next one, which has the entries that did not fit. */
static inline void dle_prefetch_buckets(const dle_index *index, uint32_t hash) {
  const uint32_t *bucket = dle_home_bucket(index, hash);
  dle_prefetch(bucket);
  dle_prefetch(bucket + BUCKET_WORDS);
}

/* A search for the entries of a hash. */
typedef struct {
  uint32_t *bucket;
  uint32_t signature;
  /* One bit for each entry of the bucket that has the signature and was not returned yet. */
  uint32_t matches;
} dle_search;

/*
 * Returns a bit for each entry of the bucket that has the signature. It compares all entries,
 * because an early exit would be a mispredicted branch.
 */
static inline uint32_t dle_matches_in(const uint32_t *bucket, uint32_t signature) {
  uint32_t matches = 0;
#pragma GCC unroll 8
  for (int entry = BUCKET_WORDS / 2 - 1; entry >= 0; entry--) {
    matches = 2 * matches + (bucket[2 * entry + 1] >> HIGH_SLOT_BITS == signature);
  }
  return matches;
}

static inline int dle_is_full(const uint32_t *bucket) { return bucket[BUCKET_WORDS - 2] != 0; }

static inline dle_search dle_search_begin(const dle_index *index, uint32_t hash) {
  uint32_t *bucket = dle_home_bucket(index, hash);
  uint32_t signature = (hash >> (32 - TAG_BITS)) * DISTANCES;
  return (dle_search){bucket, signature, dle_matches_in(bucket, signature)};
}

/*
 * Returns the next entry with the tag of the hash, or NULL. The search ends at the first bucket
 * that is not full, or at the greatest distance.
 */
static inline uint32_t *dle_search_next(dle_search *search) {
  while (search->matches == 0) {
    if (!dle_is_full(search->bucket) || (search->signature + 1) % DISTANCES == 0) return NULL;
    search->bucket += BUCKET_WORDS;
    search->matches = dle_matches_in(search->bucket, ++search->signature);
  }
  uint32_t *entry = search->bucket + 2 * __builtin_ctz(search->matches);
  search->matches &= search->matches - 1;
  /* Free entries come last, and look as if they had the signature 0. */
  return entry[0] == 0 ? NULL : entry;
}

static inline size_t dle_entry_offset(const uint32_t *entry) {
  return (size_t)(entry[0] & ((1u << OFFSET_BITS) - 1)) * OFFSET_STEP;
}

static inline uint32_t dle_entry_slot(const uint32_t *entry) {
  return (entry[1] & ((1u << HIGH_SLOT_BITS) - 1)) << LOW_SLOT_BITS | entry[0] >> OFFSET_BITS;
}

static inline dle_map *dle_map_at(const dle_index *index, uint32_t slot) {
  return slot < index->map_count ? index->maps[slot] : NULL;
}

/* Returns the record of an entry, or NULL if it is not mapped. */
static inline const uint8_t *dle_entry_record(const dle_index *index, const uint32_t *entry,
                                              size_t *available) {
  const dle_map *map = dle_map_at(index, dle_entry_slot(entry));
  size_t offset = dle_entry_offset(entry);
  if (map == NULL || offset >= map->size) return NULL;
  *available = map->size - offset;
  return map->base + offset;
}

/* Returns the current time and the number of slots, which the checks of page-cache.h need. */
static inline dle_look dle_look_now(const dle_index *index) {
  return (dle_look){dle_coarse_ms(), index->map_count};
}

/*
 * Whether the page cache has what a put or delete of the key reads: the header and key of each
 * record that may be the old one. This check reads no record. Returns 0 if one of them is not
 * mapped.
 */
static inline int dle_has_heads(const dle_index *index, uint32_t hash, size_t key_length,
                                dle_look look) {
  dle_search search = dle_search_begin(index, hash);
  for (const uint32_t *entry; (entry = dle_search_next(&search)) != NULL;) {
    dle_map *map = dle_map_at(index, dle_entry_slot(entry));
    size_t offset = dle_entry_offset(entry);
    if (map == NULL || !dle_has_bytes(map, offset, RECORD_HEADER + key_length, look)) return 0;
  }
  return 1;
}

/*
 * During recovery: asks the kernel to read ahead the record of an entry. If the records are not in
 * the page cache, the disk then reads many of them in parallel.
 */
void dle_request_head(const dle_index *index, const uint32_t *entry);

/* Returns the hash of `key`, and prefetches its bucket. */
uint32_t dle_find_begin(const dle_index *index, const uint8_t *key, size_t length);

/*
 * Finds the record of `key` and its place, and verifies it as dle_read_mapped does. Returns the
 * length of the value, DLE_ABSENT, or DLE_ASK.
 */
int64_t dle_find(const dle_index *index, uint32_t hash, const uint8_t *key, size_t length,
                 dle_record *record, uint32_t *slot, size_t *offset);

/*
 * Sets the position of `key` to `offset` in the segment at `slot`. `bytes` is the size of the
 * record. Returns 1 if the key existed, 0 if not, and DLE_ASK if the page is full or the old record
 * cannot be read.
 */
int dle_put(dle_index *index, uint32_t hash, const uint8_t *key, size_t length, uint32_t slot,
            uint32_t offset, uint32_t bytes);

/* Removes `key`, for a delete of `bytes` bytes in the segment at `slot`. Returns as dle_put does. */
int dle_delete(dle_index *index, uint32_t hash, const uint8_t *key, size_t length, uint32_t slot,
               uint32_t bytes);

/* Adds a key that does not exist yet. Returns 0 if its page is full. */
int dle_add(dle_index *index, uint32_t hash, uint32_t slot, uint32_t offset);

#endif
