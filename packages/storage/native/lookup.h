#ifndef DLE_LOOKUP_H
#define DLE_LOOKUP_H

#include "dle.h"
#include "index.h"
#include "key-merge.h"

/* The state that the functions of a Lookup share (src/native/lookup.ts). */
typedef struct {
  dle_shared shared;
  dle_index index;
  /* These references keep the JavaScript arrays from being garbage-collected. */
  napi_ref page_table_reference;
  napi_ref results_reference;
  napi_ref live_reference;
  napi_ref *slab_references;
  uint32_t *results;
  /* The merge of hint files in progress, or NULL. */
  struct dle_merge *merge;
  /* Whether the store is closed. The functions then do nothing. */
  int released;
} dle_lookup;

/*
 * Reads the arguments `source, block, count, slot, firstIndex`, which describe the next block of a
 * source. The cursor is at its first entry. Throws an error and returns 0 if they are invalid.
 */
int dle_cursor_of(napi_env env, const napi_value *arguments, uint32_t sources, uint32_t *source,
                  dle_key_cursor *cursor);

/* Does the same for the arguments from `block` on. */
int dle_block_of(napi_env env, const napi_value *arguments, dle_key_cursor *cursor);

#endif
