/* Stands in for a Node that cannot create a buffer, and prints how often a slab is then freed. */
#include <stdio.h>

#include "calls.h"

static napi_status failure;
static void *slab;
static int frees;

int __wrap_munmap(void *start, size_t length) {
  frees += start == slab && length > 0;
  return 0;
}

napi_status __wrap_napi_create_external_arraybuffer(napi_env env, void *bytes, size_t length,
                                                    napi_finalize finalize, void *hint,
                                                    napi_value *buffer) {
  slab = bytes;
  if (failure == napi_generic_failure) finalize(env, bytes, hint);
  return failure;
}

static int frees_after(napi_status status) {
  failure = status;
  frees = 0;
  dle_slab(NULL, NULL);
  return frees;
}

int main(void) {
  printf("%d ", frees_after(napi_generic_failure));
  printf("%d", frees_after(napi_no_external_buffers_allowed));
}
