/* The module. It is initialized once in each thread that loads it. Threads share no state. */
#include "calls.h"

static napi_status init(napi_env env, napi_value exports) {
  static const dle_function functions[] = {
      {"createLookup", dle_create_lookup},
      {"collectKeys", dle_collect_keys},
      {"unpackBlock", dle_unpack_block},
      {"createRecordPacker", dle_create_record_packer},
      {"createCandidateMerge", dle_create_candidate_merge},
      {"createRecordReader", dle_create_record_reader},
      {"seal", dle_seal},
      {"verify", dle_verify},
      {"slab", dle_slab},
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
