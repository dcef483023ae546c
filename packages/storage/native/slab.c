#define _GNU_SOURCE
#include <sys/mman.h>

#include "calls.h"
#include "index.h"

static void release_slab(napi_env env, void *data, void *hint) {
  (void)env;
  (void)hint;
  munmap(data, SLAB_BYTES);
}

/*
 * slab(). Returns zeroed memory for index pages, in huge pages if the system supports them. Aligned
 * memory keeps each bucket in one cache line. Returns undefined if there is no memory.
 */
napi_value dle_slab(napi_env env, napi_callback_info info) {
  (void)info;
  /* Maps twice the size, so that it contains an aligned slab, and unmaps the rest. */
  uint8_t *base = mmap(NULL, 2 * SLAB_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
                       -1, 0);
  if (base == MAP_FAILED) return NULL;
  size_t before = (size_t)(-(uintptr_t)base & (SLAB_BYTES - 1));
  uint8_t *aligned = base + before;
  if (before > 0) munmap(base, before);
  munmap(aligned + SLAB_BYTES, SLAB_BYTES - before);
#ifdef MADV_HUGEPAGE
  madvise(aligned, SLAB_BYTES, MADV_HUGEPAGE);
#endif
  return dle_external_buffer(env, aligned, SLAB_BYTES, release_slab, NULL);
}
