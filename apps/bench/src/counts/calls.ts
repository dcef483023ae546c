/** The calls that `bench counts` makes. */
import type { Client, json } from '@dle/client';
import type { CountingConnection } from '../counting-connection.js';

export const CALLERS = [1, 50] as const;
const CLIENT_CALLS = ['get', 'range', 'put', 'put-ttl', 'increment'] as const;
const REDIS_CALLS = ['GET', 'SET', 'HSET', 'ZADD', 'XADD', 'session'] as const;
export const CALL_NAMES: readonly CallName[] = [...CLIENT_CALLS, ...REDIS_CALLS];

export const PLACES: Readonly<Record<Place, readonly CallName[]>> = {
  directory: CLIENT_CALLS,
  cluster: CLIENT_CALLS,
  redis: REDIS_CALLS,
};

export type Place = 'directory' | 'cluster' | 'redis';
export type CallName = (typeof CLIENT_CALLS | typeof REDIS_CALLS)[number];
/** Makes call number `at`, of one of the callers. */
export type Call = (at: number, caller: number) => Promise<unknown>;
export type Calls = Partial<Record<CallName, Call>>;

const PAGE = 20;
const USERS = 100;
const RECORDS = USERS * PAGE;
const DAY_SECONDS = 86_400;
const ORDER = {
  state: 'paid',
  mail: 'ada@example.com',
  createdAt: 1_790_000_000_000,
  address: { street: '7 Station Road', city: 'Bern', country: 'CH' },
  items: [1, 2].map((count) => ({ article: `a${count}`, count, cents: 217 })),
};
const TEXT = JSON.stringify(ORDER);

/** Returns the same scattered number in each run. */
function below(limit: number, at: number): string {
  return `${(Math.imul(at + 1, 2_654_435_761) >>> 0) % limit}`.padStart(7, '0');
}

/** Stores the documents that the calls need. `codec` is that of the build of `client`. */
export async function clientCalls(client: Client, codec: typeof json): Promise<Calls> {
  const orders = client.space('order/', codec<typeof ORDER>());
  const key = (at: number) => `${below(USERS, Math.floor((at % RECORDS) / PAGE))}/${at % PAGE}`;
  await Promise.all(Array.from({ length: RECORDS }, (_, at) => orders.put(key(at), ORDER)));
  return {
    get: (at) => orders.get(key(at)),
    range: async (at) => {
      const prefix = key(at * PAGE).slice(0, -1);
      let found = 0;
      for await (const _ of orders.range({ prefix }, { reverse: true, limit: PAGE })) found++;
      if (found !== PAGE) throw new Error(`a range has ${found} entries`);
    },
    put: (at) => orders.put(key(at), ORDER),
    'put-ttl': (at) => client.put(`session/${below(1e6, at)}`, TEXT, { ttlMs: DAY_SECONDS * 1e3 }),
    increment: (at) => client.increment(`count/${below(USERS, at)}`),
  };
}

/** Stores the keys that the calls need, and gives the hash and the sorted set their `members`. */
export async function redisCalls(
  connections: readonly CountingConnection[],
  members: number,
): Promise<Calls> {
  const send = async (caller: number, ...commands: string[][]): Promise<void> => {
    const error = await connections[caller]!.send(commands);
    if (error !== undefined) throw new Error(error);
  };
  const name = (number: number) => `${number}`.padStart(7, '0');
  const stored = (at: number) => ['SET', `key:${name(at)}`, TEXT];
  await send(0, ...Array.from({ length: RECORDS }, (_, at) => stored(at)));
  await send(0, ...Array.from({ length: RECORDS }, (_, at) => stored(RECORDS + at)));
  for (let first = 0; first < members; first += 1_000) {
    const pairs = Array.from({ length: 1_000 }, (_, at) => name(first + at)).flatMap((n) => [n, n]);
    await send(0, ['HSET', 'hash', ...pairs], ['ZADD', 'sorted', ...pairs]);
  }
  const key = (at: number) => `key:${below(RECORDS, at)}`;
  return {
    GET: (at, caller) => send(caller, ['GET', key(at)]),
    SET: (at, caller) => send(caller, ['SET', key(at), TEXT]),
    HSET: (at, caller) => send(caller, ['HSET', 'hash', below(members, at), `${at}`]),
    ZADD: (at, caller) =>
      send(caller, ['ZADD', 'sorted', below(members, -at), below(members, at * 7)]),
    XADD: (_, caller) => send(caller, ['XADD', 'stream', '*', 'order', TEXT]),
    session: async (at, caller) => {
      const session = `key:${name(RECORDS + Number(below(RECORDS, at)))}`;
      const rate = `rate:${below(1e6, at)}`;
      await send(caller, ['GET', session]);
      const prolong = ['EXPIRE', session, `${DAY_SECONDS}`];
      await send(caller, prolong, ['INCR', rate], ['EXPIRE', rate, `${DAY_SECONDS}`]);
    },
  };
}

/** Makes `count` calls from number `first` on. The callers start together, and wait for each other. */
export async function makeCalls(
  call: Call,
  { first, count, callers }: { first: number; count: number; callers: number },
): Promise<void> {
  for (let at = first; at < first + count; at += callers) {
    if (callers === 1) await call(at, 0);
    else await Promise.all(Array.from({ length: callers }, (_, one) => call(at + one, one)));
  }
}
