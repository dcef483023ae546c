#ifndef DLE_CALLS_H
#define DLE_CALLS_H

/* The functions that JavaScript calls. addon.c and lookup-calls.c define their JavaScript names. */
#include "dle.h"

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
napi_value dle_seek_scan(napi_env env, napi_callback_info info);
napi_value dle_guide_block(napi_env env, napi_callback_info info);
napi_value dle_set_block(napi_env env, napi_callback_info info);
napi_value dle_list_tables(napi_env env, napi_callback_info info);
napi_value dle_table_of_file(napi_env env, napi_callback_info info);
napi_value dle_table_of_files(napi_env env, napi_callback_info info);
napi_value dle_table_of_run(napi_env env, napi_callback_info info);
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
napi_value dle_check_page_cache(napi_env env, napi_callback_info info);
napi_value dle_is_cached(napi_env env, napi_callback_info info);
napi_value dle_is_key_cached(napi_env env, napi_callback_info info);
napi_value dle_find_cold_change(napi_env env, napi_callback_info info);
napi_value dle_load(napi_env env, napi_callback_info info);

/* Functions of the addon. */
napi_value dle_create_lookup(napi_env env, napi_callback_info info);
napi_value dle_collect_keys(napi_env env, napi_callback_info info);
napi_value dle_unpack_block(napi_env env, napi_callback_info info);
napi_value dle_create_record_packer(napi_env env, napi_callback_info info);
napi_value dle_create_candidate_merge(napi_env env, napi_callback_info info);
napi_value dle_create_record_reader(napi_env env, napi_callback_info info);
napi_value dle_create_record_compressor(napi_env env, napi_callback_info info);
napi_value dle_decode_block(napi_env env, napi_callback_info info);
napi_value dle_seal(napi_env env, napi_callback_info info);
napi_value dle_verify(napi_env env, napi_callback_info info);
napi_value dle_set_allocator_option(napi_env env, napi_callback_info info);
napi_value dle_return_free_memory(napi_env env, napi_callback_info info);
napi_value dle_allocated_bytes(napi_env env, napi_callback_info info);
napi_value dle_slab(napi_env env, napi_callback_info info);

/* Adds the functions of files.c to `exports`. */
napi_status dle_files_init(napi_env env, napi_value exports);

#endif
