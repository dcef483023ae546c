/* Functions of glibc's allocator. See src/native/native-binding.ts for each. */
#include "calls.h"

#ifdef __linux__
/* glibc's struct mallinfo2. */
typedef struct {
  size_t arena, ordblks, smblks, hblks, hblkhd, usmblks, fsmblks, uordblks, fordblks, keepcost;
} allocator_info;

/* These are NULL in a C library that lacks them. */
extern int malloc_trim(size_t pad) __attribute__((weak));
extern int mallopt(int parameter, int value) __attribute__((weak));
extern allocator_info mallinfo2(void) __attribute__((weak));
#endif

/* setAllocatorOption(parameter, value) */
napi_value dle_set_allocator_option(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  size_t count = 2;
  int32_t parameter, value;
  if (napi_get_cb_info(env, info, &count, arguments, NULL, NULL) != napi_ok) return NULL;
  if (napi_get_value_int32(env, arguments[0], &parameter) != napi_ok) return NULL;
  if (napi_get_value_int32(env, arguments[1], &value) != napi_ok) return NULL;
#ifdef __linux__
  if (mallopt != NULL) mallopt(parameter, value);
#endif
  return NULL;
}

/* returnFreeMemory() */
napi_value dle_return_free_memory(napi_env env, napi_callback_info info) {
  (void)env, (void)info;
#ifdef __linux__
  if (malloc_trim != NULL) malloc_trim(0);
#endif
  return NULL;
}

/* allocatedBytes() */
napi_value dle_allocated_bytes(napi_env env, napi_callback_info info) {
  (void)env, (void)info;
  napi_value result = NULL;
#ifdef __linux__
  if (mallinfo2 == NULL) return NULL;
  allocator_info found = mallinfo2();
  napi_create_double(env, (double)(found.uordblks + found.hblkhd), &result);
#endif
  return result;
}
