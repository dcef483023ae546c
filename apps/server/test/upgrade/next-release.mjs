/** A `dle-server` that supports one more cluster version, as a later release will. */
import { registerHooks } from 'node:module';

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    if (!url.endsWith('/protocol/dist/limits.js')) return loaded;
    return {
      ...loaded,
      source: `${loaded.source}`.replace(/NEWEST_CLUSTER_VERSION = \d+/, '$& + 1'),
    };
  },
});
await import('../../dist/main.js');
