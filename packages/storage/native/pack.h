#ifndef DLE_PACK_H
#define DLE_PACK_H

#include "run.h"

/* Blocks of hint files on disk (src/hint-files/packed-block.ts has the format). */
enum { PACKED_BLOCK = 8192, MAX_UNPACKED = 64 * 1024 };

/* Packs entries in ascending key order into a block. */
typedef struct {
  uint8_t *target;
  size_t size;
  size_t used;
  /* Length of the same entries in an unpacked block. */
  size_t unpacked;
  uint32_t count;
  uint32_t tombstones;
  /* End of the first key in the block, and its length. */
  size_t first_key_end;
  size_t first_key_length;
  /* The fields of the previous entry. The next entry omits what it shares with them. */
  uint32_t place;
  uint32_t length_and_kind;
  const uint8_t *key;
  size_t key_length;
} dle_packer;

/* `size` is that of the block, at least PACKED_BLOCK. */
void dle_pack_begin(dle_packer *packer, uint8_t *target, size_t size);

/*
 * Adds an entry with a relative log index. Its key must stay in memory until the next one is added.
 * Returns 0 if the block is full.
 */
int dle_pack_add(dle_packer *packer, const dle_run_entry *entry);

/* Describes the block in `results` (HintFileResult in src/native/native-binding.ts). */
enum { DLE_PACK_RESULTS = 6 };
void dle_pack_results(const dle_packer *packer, double *results);

#endif
