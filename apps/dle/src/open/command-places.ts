import { UsageError } from '@dle/cli-kit';
import type { Places } from '@dle/client/internal/cli';
import { parsePlace } from './place.js';

/** Lets `--endpoints` name each place that `open` takes. */
export const places: Places = {
  parse(text) {
    try {
      const place = parsePlace(text);
      return 'endpoints' in place ? place.endpoints : [place.directory];
    } catch (thrown) {
      throw new UsageError((thrown as Error).message.replace(/^open/, '--endpoints'));
    }
  },

  // It is loaded on demand, because most commands need no store.
  open: async (directory, options) =>
    (await import('./open-existing.js')).openExisting(directory, options),
};
