import { below, target } from '../targets.js';
import { type Competitor, latencies } from './comparison.js';
import { latency } from './figures.js';
import type { LatencyResult } from './subject.js';
import type { WorkloadPlan } from './workload-plan.js';

const WORKLOAD = 'queues';
const FIRST_KEY = below(200, 'µs');

/**
 * A queue leaves tombstones in front of its first key. They must not make finding that key slow.
 */
export const FIRST_OF_QUEUES: WorkloadPlan = {
  title: 'the first key of a range after many puts and deletes in it',
  sizes: 'smallest',
  subjects: ['dle-queues', 'lmdb-queues'],
  measure: async (context) => {
    const { stage, keys } = context;
    const both = (action: string, what: string): Competitor[] => [
      { subject: 'dle-queues', action, title: `dle ${what}` },
      { subject: 'lmdb-queues', action, title: `lmdb ${what}` },
    ];
    const once = [];
    for (const { subject, action, title } of both('after-deletes', 'first key, first read')) {
      const result = await stage.ask<LatencyResult>(subject, action);
      once.push(latency({ workload: WORKLOAD, keys, subject: title }, [result]));
    }
    const again = await latencies(context, WORKLOAD, both('again', 'first key, later reads'), 0);
    const lookup = await latencies(context, WORKLOAD, both('lookup', 'lookup of that key'), 0);
    const what = 'first key behind the deleted ones';
    return {
      figures: [...once, ...again, ...lookup],
      targets: [
        target(`${what}, first read`, keys, FIRST_KEY, once[0]!.value),
        target(`${what}, later reads`, keys, FIRST_KEY, again[0]!.value),
      ],
    };
  },
};
