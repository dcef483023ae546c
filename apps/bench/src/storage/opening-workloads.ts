import { setTimeout } from 'node:timers/promises';
import { type Target, target } from '../targets.js';
import type { OpenedStore } from './dle-subject.js';
import { type Figure, figure } from './figures.js';
import type { Measured, WorkloadContext, WorkloadPlan } from './workload-plan.js';

/** The number of keys to which the targets for memory and opening refer. */
const MANY_KEYS = 10_000_000;
/** Largest factor by which the time of opening may grow faster than the number of keys. */
const LINEAR = 1.3;
const INDEX = { relation: '≤', value: 18, unit: 'bytes per key' } as const;
const CLEAN = { relation: '≤', value: 0.6, unit: 's' } as const;
const KILLED = { relation: '≤', value: 5, unit: 's' } as const;
const CLEAN_TITLE = 'dle open, closed before';

export const MEMORY: WorkloadPlan = {
  title: 'memory of the index',
  sizes: 'each',
  subjects: ['dle'],
  measure: async ({ stage, keys }) => {
    const grown = await stage.ask<Pick<OpenedStore, 'indexBytes'>>('dle', 'index');
    await stage.close('dle');
    stage.start('dle');
    const opened = await stage.ask<OpenedStore>('dle', 'open-timed');
    const of = (subject: string, bytes: number | undefined): Figure =>
      figure(
        { workload: 'memory', keys, subject },
        'bytes per key',
        bytes === undefined ? [] : [bytes / keys],
      );
    const figures = [
      of('dle index, after the fill', grown.indexBytes),
      of('dle index, as it was opened', opened.indexBytes),
      of('dle process, anonymous memory since before it was opened', opened.anonymousBytes),
    ];
    const [asGrown, asOpened] = [figures[0]!.value, figures[1]!.value];
    const larger = asGrown && asOpened ? Math.max(asGrown, asOpened) : undefined;
    const targets = keys < MANY_KEYS ? [] : [target('index', keys, INDEX, larger)];
    return { figures, targets };
  },
};

export const OPEN: WorkloadPlan = {
  title: 'opening',
  sizes: 'each',
  subjects: ['dle'],
  measure: async (context) => {
    const { stage, keys, rounds } = context;
    // This ensures that the store is filled.
    await stage.ask('dle', 'index');
    const clean: number[] = [];
    const killed: number[] = [];
    for (let round = 0; round < rounds; round++) {
      await stage.close('dle');
      clean.push(await openSeconds(context));
      // Longer writing would outdate the saved index, but a short round may not.
      await stage.ask('dle', 'drop-index-file');
      await stage.ask('dle', 'write-on');
      await setTimeout(context.roundMs, undefined, { signal: context.signal });
      await stage.kill('dle');
      killed.push(await openSeconds(context));
    }
    const figures = [
      figure({ workload: 'open', keys, subject: CLEAN_TITLE }, 's', clean),
      figure({ workload: 'open', keys, subject: 'dle open, killed while writing' }, 's', killed),
    ];
    if (keys < MANY_KEYS) return { figures, targets: [] };
    const targets = [
      target('opening when closed before', keys, CLEAN, figures[0]!.value),
      target('opening after SIGKILL', keys, KILLED, figures[1]!.value),
    ];
    return { figures, targets };
  },
};

async function openSeconds({ stage }: WorkloadContext): Promise<number> {
  stage.start('dle');
  const { openMs } = await stage.ask<OpenedStore>('dle', 'open-timed');
  return openMs / 1_000;
}

/** Compares the growth of the opening time with that of the number of keys. */
export function linearity({ figures }: Pick<Measured, 'figures'>): Target[] {
  const clean = figures.filter(({ subject }) => subject === CLEAN_TITLE);
  const [few, many] = [clean[0], clean.at(-1)];
  if (few === undefined || many === undefined || few.keys === many.keys) return [];
  const bound = { relation: '≤', value: (LINEAR * many.keys) / few.keys, unit: '×' } as const;
  const ratio = many.value! / few.value!;
  const what = `opening relative to the time with ${few.keys.toLocaleString('en-US')} keys`;
  return [target(what, many.keys, bound, ratio)];
}
