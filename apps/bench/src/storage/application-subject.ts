import { setImmediate, setTimeout } from 'node:timers/promises';
import { diskMbOf } from '../disk-space.js';
import { usageOf } from '../process-usage.js';
import { seededRandom } from '../workload.js';
import { DOCUMENT_STORES, type Document, type DocumentRange } from './document-stores.js';
import { BATCH_PUTS } from './draws.js';
import type { RoundResult, Subject, SubjectOptions } from './subject.js';

export const ORDERS_OF_CUSTOMER = 5;
const MAX_PAGE = 100;
/** Callers return to the event loop after some calls, as the handlers of a server do. */
const CALLERS = 32;
const CALLS_IN_TURN = 8;

/** A shop, whose customers have each placed five orders at different times. */
export async function applicationSubject(
  { directory, keys }: SubjectOptions,
  kind: keyof typeof DOCUMENT_STORES,
): Promise<Subject> {
  const store = await DOCUMENT_STORES[kind](directory);
  const random = seededRandom();
  const below = (limit: number): number => random.nextUint32() % limit;
  const { customers, prefixOf, keyOf } = orderKeys(keys);
  const rangeOf = (id: number, limit: number, reverse: boolean): DocumentRange => {
    const gte = prefixOf(id);
    return { gte, lt: `${gte}~`, limit, reverse };
  };
  let orders = 0;
  let loaded: RoundResult;

  type Call = (id: number) => unknown;
  const get: Call = async (id) => check((await store.get(keyOf(id)))?.id === id);
  const put: Call = (id) => store.put(keyOf(id), orderOf(id));
  const insert: Call = () => put(orders++);
  const listed =
    (what: 'keys' | 'values'): Call =>
    async (id) =>
      check((await store[what](rangeOf(id, MAX_PAGE, false))).length >= ORDERS_OF_CUSTOMER);
  const newest: Call = async (id) => {
    const [order] = await store.values(rangeOf(id, 1, true));
    check(order!.id >= id && order!.id % customers === id % customers);
  };
  const page: Call = async (id) => {
    const range = { gte: keyOf(id), lt: '~', limit: 1 + below(MAX_PAGE), reverse: false };
    check((await store.values(range))[0]?.id === id);
  };
  const roundOf =
    (read: Call, writePercent = 0, write = insert) =>
    (ms: number) =>
      round(ms, () => (below(100) < writePercent ? write : read)(below(keys)));

  return {
    fill: async () => {
      const began = performance.now();
      while (orders < keys) {
        const ids = Array.from({ length: Math.min(BATCH_PUTS, keys - orders) }, () => orders++);
        await store.batch(ids.map((id) => ({ type: 'put', key: keyOf(id), value: orderOf(id) })));
      }
      loaded = { operations: keys, elapsedMs: performance.now() - began };
    },
    rest: (quietMs) => rest(directory, quietMs, store.isCompacting),
    load: () => loaded,
    get: roundOf(get),
    prefix: roundOf(listed('values')),
    newest: roundOf(newest),
    keys: roundOf(listed('keys')),
    pages: roundOf(page, 5),
    'prefix-inserts': roundOf(listed('values'), 20),
    updates: roundOf(get, 50, put),
  };
}

export interface AtRest {
  readonly diskMb: number;
  /** All that the process has written. Undefined on systems without /proc. */
  readonly writtenMb: number | undefined;
}

/** Waits until the files have kept their size, and nothing was written, for `quietMs`. */
export async function rest(
  directory: string,
  quietMs: number,
  isCompacting?: () => boolean,
): Promise<AtRest> {
  for (let before: AtRest | undefined; ; await setTimeout(quietMs)) {
    const usage = usageOf(process.pid);
    const now = { diskMb: await diskMbOf(directory), writtenMb: usage && usage.writtenBytes / 1e6 };
    const isSame = now.diskMb === before?.diskMb && now.writtenMb === before.writtenMb;
    if (isSame && !isCompacting?.()) return now;
    before = now;
  }
}

interface OrderKeys {
  readonly customers: number;
  /** Returns the prefix of all orders of the same customer. */
  readonly prefixOf: (id: number) => string;
  readonly keyOf: (id: number) => string;
}

export function orderKeys(orders: number): OrderKeys {
  const customers = Math.floor(orders / ORDERS_OF_CUSTOMER);
  const prefixOf = (id: number): string => `order/${scrambled(id % customers)}/`;
  return { customers, prefixOf, keyOf: (id) => prefixOf(id) + String(id).padStart(9, '0') };
}

export interface CallersRound extends RoundResult {
  /** The CPU time of all threads of the process. */
  readonly cpuMicroseconds: number;
}

export async function round(
  ms: number,
  call: () => unknown,
  callers: number = CALLERS,
): Promise<CallersRound> {
  const before = process.cpuUsage();
  const began = performance.now();
  let operations = 0;
  const caller = async (): Promise<void> => {
    do {
      for (let at = 0; at < CALLS_IN_TURN; at++, operations++) await call();
      await setImmediate();
    } while (performance.now() - began < ms);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  const { user, system } = process.cpuUsage(before);
  return { operations, elapsedMs: performance.now() - began, cpuMicroseconds: user + system };
}

/** Returns eight hexadecimal digits, which differ for each number. */
export function scrambled(number: number): string {
  return (Math.imul(number + 1, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0');
}

/** An order has about 280 bytes as JSON. */
export function orderOf(id: number): Document & Record<string, unknown> {
  const name = scrambled(id);
  return {
    id,
    status: 'shipped',
    contact: `${name}@example.com`,
    placedAt: 1_800_000_000_000 + id,
    payment: `card-${name}`,
    delivery: { street: `Market Street ${id % 200}`, town: 'Basel', country: 'CH' },
    lines: [1, 2].map((amount) => ({ product: `p-${id % 7_000}`, amount, price: id % 10_000 })),
  };
}

export function check(isRight: boolean): void {
  if (!isRight) throw new Error('a read has returned the wrong documents');
}
