import { DleLevel } from '@dle/dle/level';
import { ClassicLevel } from 'classic-level';
import { seededRandom } from '../workload.js';
import { check, ORDERS_OF_CUSTOMER, orderKeys, orderOf, round } from './application-subject.js';
import { BATCH_PUTS } from './draws.js';
import type { Subject, SubjectOptions } from './subject.js';

type Order = ReturnType<typeof orderOf>;

/** The keys of a batch or a `getMany`, and the entries of a long iterator. */
const MANY = 100;
const LONG = 1_000;

/** The shop of the application benchmark, through the calls of abstract-level. */
export async function levelCallsSubject(
  { directory, keys }: SubjectOptions,
  kind: 'DleLevel' | 'ClassicLevel',
): Promise<Subject> {
  const Level = kind === 'DleLevel' ? DleLevel : ClassicLevel;
  const db = new Level<string, Order>(directory, { valueEncoding: 'json' }) as DleLevel<
    string,
    Order
  >;
  await db.open();
  const random = seededRandom();
  const { prefixOf, keyOf } = orderKeys(keys);
  const anyId = (): number => random.nextUint32() % keys;
  const anyIds = (): number[] => Array.from({ length: MANY }, anyId);
  const putOf = (id: number) => ({ type: 'put', key: keyOf(id), value: orderOf(id) }) as const;
  const put = (id: number, sync: boolean) => db.put(keyOf(id), orderOf(id), { sync });
  const roundOf = (call: (id: number) => Promise<void>, callers?: number) => (ms: number) =>
    round(ms, () => call(anyId()), callers);

  return {
    fill: async () => {
      for (let first = 0; first < keys; first += BATCH_PUTS) {
        const length = Math.min(BATCH_PUTS, keys - first);
        await db.batch(Array.from({ length }, (_, at) => putOf(first + at)));
      }
    },
    get: roundOf(async (id) => check((await db.get(keyOf(id)))?.id === id)),
    'get-sync': roundOf(async (id) => check(db.getSync(keyOf(id))?.id === id)),
    'get-many': roundOf(async () => {
      const ids = anyIds();
      check((await db.getMany(ids.map(keyOf))).every((order, at) => order?.id === ids[at]));
    }),
    short: roundOf(async (id) => {
      const gte = prefixOf(id);
      check((await db.iterator({ gte, lt: `${gte}~` }).all()).length >= ORDERS_OF_CUSTOMER);
    }),
    long: roundOf(async (id) => {
      let first: Order | undefined;
      for await (const [, order] of db.iterator({ gte: keyOf(id), limit: LONG })) first ??= order;
      check(first?.id === id);
    }, 1),
    put: roundOf((id) => put(id, true)),
    'put-unflushed': roundOf((id) => put(id, false)),
    'put-alone': roundOf((id) => put(id, true), 1),
    'put-alone-unflushed': roundOf((id) => put(id, false), 1),
    batch: roundOf(() => db.batch(anyIds().map(putOf), { sync: true }), 1),
    'batch-unflushed': roundOf(() => db.batch(anyIds().map(putOf), { sync: false }), 1),
  };
}
