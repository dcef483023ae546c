#ifndef DLE_RUN_H
#define DLE_RUN_H

#include "key-merge.h"

/*
 * A run of sorted keys in memory, as described in src/scan/memory-run.ts. Its blocks have the
 * layout of unpacked blocks. The header holds only the first index, the number of entries and their
 * length.
 */
enum { RUN_FIRST_INDEX = 8 };

/* The newest record of a key. */
typedef struct {
  const uint8_t *key;
  size_t key_length;
  uint64_t index;
  uint32_t place_of_record;
  uint32_t length_and_kind;
  uint32_t stored_bytes;
} dle_run_entry;

/* Writes a run of entries in ascending key order. Without a target, it only computes the size. */
typedef struct {
  uint8_t *target;
  size_t size;
  uint64_t first_index;
  /* Offset of the current block, and the used part of it. */
  size_t block;
  size_t used;
  uint32_t count;
  uint16_t places[BLOCK / ENTRY];
} dle_run_writer;

/* `target` has `size` bytes. No log index may be lower than `first_index`. */
void dle_run_begin(dle_run_writer *writer, uint8_t *target, size_t size, uint64_t first_index);
/* Returns 0 if the target is full. */
int dle_run_add(dle_run_writer *writer, const dle_run_entry *entry);
/* Returns the size of the run, or 0 if the target is full. */
size_t dle_run_end(dle_run_writer *writer);

/* Sets `cursor` to the block at the offset `at` of a run. Returns 0 if there is none. */
int dle_run_block(const uint8_t *run, size_t length, size_t at, dle_key_cursor *cursor);

#endif
