/*
 * The entry point of the addon. It is initialized once in each thread that loads it. Threads share
 * only the list of maps to unmap (map.c).
 */
#define _GNU_SOURCE
#include <time.h>

#include "calls.h"
#include "crc32.h"

/* crc32(bytes, start, end, seed), see src/native/native-binding.ts. */
static napi_value crc32(napi_env env, napi_callback_info info) {
  napi_value arguments[4], result;
  size_t given = 4, length;
  uint8_t *bytes;
  uint32_t start, end, seed;
  if (napi_get_cb_info(env, info, &given, arguments, NULL, NULL) != napi_ok) return NULL;
  if (!dle_bytes_of(env, arguments[0], &bytes, &length)) return NULL;
  if (!dle_number_of(env, arguments[1], &start) || !dle_number_of(env, arguments[2], &end) ||
      !dle_number_of(env, arguments[3], &seed)) {
    return NULL;
  }
  if (end > length) end = (uint32_t)length;
  if (start > end) start = end;
  napi_create_uint32(env, dle_crc32(seed, bytes + start, end - start), &result);
  return result;
}

/* bootTime(), see src/native/native-binding.ts. */
static napi_value boot_time(napi_env env, napi_callback_info info) {
  (void)info;
  struct timespec now = {0};
  napi_value result;
#ifdef __linux__
  clock_gettime(CLOCK_BOOTTIME, &now);
#else
  clock_gettime(CLOCK_MONOTONIC, &now);
#endif
  double ms = (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
  return napi_create_double(env, ms, &result) == napi_ok ? result : NULL;
}

static napi_status init(napi_env env, napi_value exports) {
  static const dle_function functions[] = {
      {"createLookup", dle_create_lookup},
      {"collectKeys", dle_collect_keys},
      {"unpackBlock", dle_unpack_block},
      {"createRecordPacker", dle_create_record_packer},
      {"createCandidateMerge", dle_create_candidate_merge},
      {"createRecordReader", dle_create_record_reader},
      {"createRecordCompressor", dle_create_record_compressor},
      {"decodeBlock", dle_decode_block},
      {"seal", dle_seal},
      {"verify", dle_verify},
      {"slab", dle_slab},
      {"setAllocatorOption", dle_set_allocator_option},
      {"returnFreeMemory", dle_return_free_memory},
      {"allocatedBytes", dle_allocated_bytes},
      {"crc32", crc32},
      {"bootTime", boot_time},
  };
  napi_value version;
  napi_status status = napi_create_int32(env, DLE_NATIVE_VERSION, &version);
  if (status == napi_ok) status = napi_set_named_property(env, exports, "version", version);
  if (status == napi_ok) status = dle_files_init(env, exports);
  if (status != napi_ok) return status;
  return dle_export(env, exports, functions, sizeof functions / sizeof functions[0]);
}

NAPI_MODULE_INIT() {
  if (init(env, exports) == napi_ok) return exports;
  bool pending = false;
  napi_is_exception_pending(env, &pending);
  if (!pending) napi_throw_error(env, NULL, "the addon of @dle/storage cannot be initialized");
  return NULL;
}
