import { LogStore } from '@dle/storage';
import { BATCH_PUTS, Draws } from './draws.js';
import { fillStore, untilAtRest } from './fill-store.js';
import { orderedActions, RANGE_ENTRIES } from './ordered-rounds.js';
import type { Subject, SubjectOptions } from './subject.js';

/** Entries of one `nextv` call. */
const PAGE_ENTRIES = 1_000;

/** Range scans of dle. The records were written in random order. */
export function orderedDleSubject({ directory, keys }: SubjectOptions): Subject {
  const draws = new Draws(keys);
  let store: LogStore | undefined;
  const opened = (): LogStore => store!;

  return {
    fill: async () => {
      store = await LogStore.open(directory);
      await fillStore(store, draws.shuffled(BATCH_PUTS));
    },
    rest: () => untilAtRest(opened()),
    /** Compacts the store, so that the records on the disk are in order as well. */
    compact: () => opened().compact(),
    close: () => opened().close(),
    ...orderedActions(draws, {
      scan: async (tally) => {
        const iterator = opened().iterator();
        for (;;) {
          const page = await iterator.nextv(PAGE_ENTRIES);
          if (page.length === 0) break;
          for (const [key, value] of page) tally.add(key, value);
        }
        await iterator.close();
      },
      range: async (gte, tally) => {
        const iterator = opened().iterator({ gte, limit: RANGE_ENTRIES });
        for (const [key, value] of await iterator.all()) tally.add(key, value);
      },
    }),
  };
}
