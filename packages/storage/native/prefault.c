/*
 * Touches the pages of a new memory map in another thread, so that reads do not wait for page
 * faults.
 */
#include <stdlib.h>
#include <unistd.h>

#include "calls.h"
#include "lookup.h"

typedef struct {
  dle_map *map;
  size_t from;
  size_t to;
  napi_deferred promise;
  napi_async_work work;
} prefault;

/* Runs in the thread pool. */
static void touch_pages(napi_env env, void *data) {
  (void)env;
  const prefault *self = data;
  const volatile uint8_t *base = self->map->base;
  size_t step = (size_t)sysconf(_SC_PAGESIZE);
  for (size_t at = self->from; at < self->to; at += step) (void)base[at];
}

static void end(napi_env env, napi_status status, void *data) {
  (void)status;
  prefault *self = data;
  napi_value nothing;
  napi_get_undefined(env, &nothing);
  napi_resolve_deferred(env, self->promise, nothing);
  napi_delete_async_work(env, self->work);
  dle_map_release(self->map);
  free(self);
}

/* prefault(slot, from, to), see src/native/lookup.ts. */
napi_value dle_prefault(napi_env env, napi_callback_info info) {
  napi_value arguments[3], name, promise;
  dle_lookup *lookup = dle_begin(env, info, 3, arguments);
  uint32_t slot, from, to;
  if (lookup == NULL || !dle_number_of(env, arguments[0], &slot)) return NULL;
  if (!dle_number_of(env, arguments[1], &from)) return NULL;
  if (!dle_number_of(env, arguments[2], &to)) return NULL;
  if (slot >= lookup->index.map_count || lookup->index.maps[slot] == NULL) return NULL;
  dle_map *map = lookup->index.maps[slot];
  prefault *self = malloc(sizeof *self);
  if (self == NULL) return NULL;
  self->map = map;
  self->from = from;
  self->to = to < map->size ? to : map->size;
  napi_create_string_utf8(env, "dle prefault", NAPI_AUTO_LENGTH, &name);
  if (napi_create_async_work(env, NULL, name, touch_pages, end, self, &self->work) != napi_ok) {
    free(self);
    return NULL;
  }
  map->holders++;
  napi_create_promise(env, &self->promise, &promise);
  napi_queue_async_work(env, self->work);
  return promise;
}
