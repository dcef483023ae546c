/* Tells the allocator of glibc whether to return free memory to the system. */
#include "calls.h"

#ifdef __linux__
/* These are NULL in a C library that lacks them. */
extern int malloc_trim(size_t pad) __attribute__((weak));
extern int mallopt(int parameter, int value) __attribute__((weak));

/* The parameters of glibc's mallopt. */
enum { TRIM_THRESHOLD = -1, MMAP_THRESHOLD = -3 };
/* glibc starts both thresholds at LEAST_BYTES, and raises each by itself up to its MOST value. */
enum { LEAST_BYTES = 128 << 10, MOST_TRIM_BYTES = 64 << 20, MOST_MMAP_BYTES = 32 << 20 };
#endif

/* keepFreeMemory(keeps), see src/native/native-binding.ts. */
napi_value dle_keep_free_memory(napi_env env, napi_callback_info info) {
  napi_value argument;
  size_t given = 1;
  bool keeps;
  if (napi_get_cb_info(env, info, &given, &argument, NULL, NULL) != napi_ok) return NULL;
  if (napi_get_value_bool(env, argument, &keeps) != napi_ok) return NULL;
#ifdef __linux__
  if (malloc_trim == NULL || mallopt == NULL) return NULL;
  /* After any mallopt, glibc raises neither threshold by itself. */
  mallopt(MMAP_THRESHOLD, keeps ? MOST_MMAP_BYTES : LEAST_BYTES);
  /*
   * malloc_trim does not trim the arenas of other threads. With this threshold, the next free in
   * each thread does.
   */
  mallopt(TRIM_THRESHOLD, keeps ? MOST_TRIM_BYTES : LEAST_BYTES);
  if (!keeps) malloc_trim(0);
#endif
  return NULL;
}

/* returnFreeMemory(), see src/native/native-binding.ts. */
napi_value dle_return_free_memory(napi_env env, napi_callback_info info) {
  (void)env, (void)info;
#ifdef __linux__
  if (malloc_trim != NULL) malloc_trim(0);
#endif
  return NULL;
}
