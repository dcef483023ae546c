#ifndef DLE_LOOKUP_H
#define DLE_LOOKUP_H

#include "dle.h"
#include "index.h"
#include "key-merge.h"

/* The state that the functions of a Lookup share (src/native/lookup.ts). */
typedef struct {
  dle_shared shared;
  dle_index index;
  /* These references keep the arrays of JavaScript in memory. */
  napi_ref page_table_reference;
  napi_ref results_reference;
  napi_ref live_reference;
  napi_ref *slab_references;
  uint32_t *results;
  /* The merge of key files in progress, or NULL. */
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

/* Functions of a Lookup. */
napi_value dle_find_candidates(napi_env env, napi_callback_info info);
napi_value dle_verify_candidates(napi_env env, napi_callback_info info);
napi_value dle_verify_candidates_in_pool(napi_env env, napi_callback_info info);
napi_value dle_copy_values(napi_env env, napi_callback_info info);
napi_value dle_touch_records(napi_env env, napi_callback_info info);
napi_value dle_apply_records(napi_env env, napi_callback_info info);
napi_value dle_begin_merge(napi_env env, napi_callback_info info);
napi_value dle_fill_merge(napi_env env, napi_callback_info info);
napi_value dle_run_merge(napi_env env, napi_callback_info info);
napi_value dle_scan_bytes(napi_env env, napi_callback_info info);
napi_value dle_begin_scan(napi_env env, napi_callback_info info);
napi_value dle_fill_scan(napi_env env, napi_callback_info info);
napi_value dle_run_scan(napi_env env, napi_callback_info info);
napi_value dle_find_records(napi_env env, napi_callback_info info);
napi_value dle_gather_run(napi_env env, napi_callback_info info);
napi_value dle_run_merge_bytes(napi_env env, napi_callback_info info);
napi_value dle_begin_run_merge(napi_env env, napi_callback_info info);
napi_value dle_step_run_merge(napi_env env, napi_callback_info info);
napi_value dle_prefault(napi_env env, napi_callback_info info);
napi_value dle_are_live(napi_env env, napi_callback_info info);
napi_value dle_move(napi_env env, napi_callback_info info);
napi_value dle_read_cached(napi_env env, napi_callback_info info);

/* Functions of the addon. */
napi_value dle_collect_keys(napi_env env, napi_callback_info info);
napi_value dle_unpack_block(napi_env env, napi_callback_info info);
napi_value dle_create_record_packer(napi_env env, napi_callback_info info);
napi_value dle_create_candidate_merge(napi_env env, napi_callback_info info);
napi_value dle_create_record_reader(napi_env env, napi_callback_info info);
napi_value dle_seal(napi_env env, napi_callback_info info);
napi_value dle_verify(napi_env env, napi_callback_info info);
napi_value dle_slab(napi_env env, napi_callback_info info);

#endif
