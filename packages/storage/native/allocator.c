/* Tells the allocator of glibc to return free memory to the system. */
#include "calls.h"

#ifdef __linux__
/* These are NULL in a C library that lacks them. */
extern int malloc_trim(size_t pad) __attribute__((weak));
extern int mallopt(int parameter, int value) __attribute__((weak));

/* The parameters of glibc's mallopt. */
enum { TRIM_THRESHOLD = -1, MMAP_THRESHOLD = -3 };
/* glibc starts both thresholds at this size, and raises them by itself unless they were set. */
enum { THRESHOLD_BYTES = 128 << 10 };
#endif

/* returnFreeMemory(), see src/native/native-binding.ts. */
napi_value dle_return_free_memory(napi_env env, napi_callback_info info) {
  (void)env, (void)info;
#ifdef __linux__
  if (malloc_trim == NULL || mallopt == NULL) return NULL;
  mallopt(MMAP_THRESHOLD, THRESHOLD_BYTES);
  mallopt(TRIM_THRESHOLD, THRESHOLD_BYTES);
  malloc_trim(0);
#endif
  return NULL;
}
