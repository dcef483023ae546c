/* Helpers for the functions that JavaScript calls: their arguments, results and shared state. */
#include "dle.h"

#include <string.h>

napi_status dle_export(napi_env env, napi_value exports, const dle_function *functions,
                       size_t count) {
  napi_status status = napi_ok;
  for (size_t at = 0; at < count && status == napi_ok; at++) {
    const dle_function *function = &functions[at];
    napi_property_descriptor property = {
        function->name, NULL, function->call, NULL, NULL, NULL, napi_default, NULL};
    status = napi_define_properties(env, exports, 1, &property);
  }
  return status;
}

static void release(napi_env env, void *data, void *hint) {
  (void)hint;
  dle_shared *shared = data;
  if (--shared->count == 0) shared->finalize(env, shared);
}

napi_value dle_object_of(napi_env env, const dle_function *functions, size_t count,
                         dle_shared *shared, void (*finalize)(napi_env env, void *shared)) {
  napi_value object;
  shared->finalize = finalize;
  napi_create_object(env, &object);
  for (size_t at = 0; at < count; at++) {
    napi_value function;
    /* These calls fail in a worker that is being terminated. */
    if (napi_create_function(env, functions[at].name, NAPI_AUTO_LENGTH, functions[at].call, shared,
                             &function) != napi_ok ||
        napi_add_finalizer(env, function, shared, release, NULL, NULL) != napi_ok) {
      if (shared->count == 0) finalize(env, shared);
      return NULL;
    }
    shared->count++;
    napi_set_named_property(env, object, functions[at].name, function);
  }
  return object;
}

void *dle_begin(napi_env env, napi_callback_info info, size_t count, napi_value *arguments) {
  void *shared = NULL;
  size_t given = count;
  if (napi_get_cb_info(env, info, &given, arguments, NULL, &shared) != napi_ok || given < count) {
    napi_throw_type_error(env, NULL, "too few arguments");
    return NULL;
  }
  return shared;
}

/* An empty array may have no memory, but memcpy and memcmp must never get NULL. */
static void *never_null(void *data) {
  static uint64_t nothing;
  return data != NULL ? data : &nothing;
}

int dle_new_buffer(napi_env env, size_t length, void **bytes, napi_value *buffer) {
  if (napi_create_arraybuffer(env, length, bytes, buffer) != napi_ok) return 0;
  *bytes = never_null(*bytes);
  return 1;
}

/* The value of napi_no_external_buffers_allowed, which the headers of old releases lack. */
enum { NO_EXTERNAL_BUFFERS = 22 };

napi_value dle_external_buffer(napi_env env, void *bytes, size_t length, napi_finalize finalize,
                               void *hint) {
  napi_value buffer;
  napi_status status =
      napi_create_external_arraybuffer(env, bytes, length, finalize, hint, &buffer);
  /*
   * After any other failure, as in a worker that is being terminated, Node may have called the
   * finalizer or may call it later. A leak is better than memory that is freed twice.
   */
  if ((int)status == NO_EXTERNAL_BUFFERS) finalize(env, bytes, hint);
  return status == napi_ok ? buffer : NULL;
}

int dle_bytes_of(napi_env env, napi_value value, uint8_t **bytes, size_t *length) {
  void *data = NULL;
  if (napi_get_typedarray_info(env, value, NULL, length, &data, NULL, NULL) != napi_ok) {
    napi_throw_type_error(env, NULL, "an argument is not a typed array");
    return 0;
  }
  *bytes = never_null(data);
  return 1;
}

int dle_column_of(napi_env env, napi_value value, void *numbers, size_t *length) {
  uint8_t *bytes;
  if (!dle_bytes_of(env, value, &bytes, length)) return 0;
  memcpy(numbers, &bytes, sizeof bytes);
  return 1;
}

int dle_number_of(napi_env env, napi_value value, uint32_t *number) {
  if (napi_get_value_uint32(env, value, number) == napi_ok) return 1;
  napi_throw_type_error(env, NULL, "an argument is not a number");
  return 0;
}

napi_value dle_integer(napi_env env, int32_t number) {
  napi_value value;
  napi_create_int32(env, number, &value);
  return value;
}
