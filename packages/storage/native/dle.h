#ifndef DLE_H
#define DLE_H

#include <stddef.h>
#include <stdint.h>

/* Every Node since version 15 has this version of Node-API, so one binary works in all of them. */
#define NAPI_VERSION 8
#include <node_api.h>

/* Must be NATIVE_VERSION of src/native/native-binding.ts. Increase both when a function changes. */
enum { DLE_NATIVE_VERSION = 43 };

typedef struct {
  const char *name;
  napi_callback call;
} dle_function;

/* Defines functions as properties of `exports`. */
napi_status dle_export(napi_env env, napi_value exports, const dle_function *functions,
                       size_t count);

/*
 * The first member of a struct that several functions share. The struct lives until all of these
 * functions are garbage-collected.
 */
typedef struct {
  size_t count;
  void (*finalize)(napi_env env, void *shared);
} dle_shared;

/* Returns an object with functions that share the struct at `shared`. `finalize` frees the struct. */
napi_value dle_object_of(napi_env env, const dle_function *functions, size_t count,
                         dle_shared *shared, void (*finalize)(napi_env env, void *shared));

/*
 * Reads `count` arguments of a call and returns the shared struct of the function. Throws an error
 * and returns NULL if there are fewer arguments.
 */
void *dle_begin(napi_env env, napi_callback_info info, size_t count, napi_value *arguments);

/* These functions convert an argument. They throw an error and return 0 if it has another type. */
int dle_number_of(napi_env env, napi_value value, uint32_t *number);
int dle_bytes_of(napi_env env, napi_value value, uint8_t **bytes, size_t *length);
/* As dle_bytes_of, for any typed array. `numbers` points to a pointer to the type of its elements. */
int dle_column_of(napi_env env, napi_value value, void *numbers, size_t *length);

napi_value dle_integer(napi_env env, int32_t number);
/* Creates an ArrayBuffer. Returns 0 if that fails. */
int dle_new_buffer(napi_env env, size_t length, void **bytes, napi_value *buffer);

/* Returns a buffer of `bytes`, or NULL. In both cases, only `finalize` may free them. */
napi_value dle_external_buffer(napi_env env, void *bytes, size_t length, napi_finalize finalize,
                               void *hint);

#endif
