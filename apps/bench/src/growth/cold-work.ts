import type { Client } from '@dle/client';
import type { Redis } from 'ioredis';
import { drive } from '../drive.js';

export const VALUE_BYTES = 8_000;
/** The keys of one `MGET`, range or script, and the fields of one small hash. */
const MANY = 500;
const SCRIPT_KEYS = 20;
const FIELDS = 100;
const CALLERS = 50;
/**
 * The distance between the values of one call, so that they lie far apart in the log. It is a
 * prime.
 */
const STRIDE = 7_919;
const SCRIPT = `local bytes = 0
for _, key in ipairs(KEYS) do bytes = bytes + #redis.call('GET', key) end
redis.call('SET', ARGV[1], bytes)
return bytes`;

export interface ColdClients {
  readonly native: Client;
  /** Connections to the leader, one for each caller. */
  readonly redis: readonly Redis[];
}

/** A workload whose calls each touch records that no call has read before. */
export interface ColdWork {
  readonly name: string;
  readonly callers: number;
  /** The number of values that one call reads or replaces. */
  readonly values: number;
  /** Makes one call. `first` is the number of its first value among the values of this workload. */
  readonly call: (clients: ColdClients, first: number, caller: number) => Promise<unknown>;
}

/** The data of a cluster: a set of values for each workload, which are mixed in the log. */
export class ColdData {
  readonly works: readonly ColdWork[];
  /** The number of values of each workload. */
  readonly share: number;

  constructor(bytes: number) {
    const keys = (work: string, first: number, count: number): string[] =>
      Array.from({ length: count }, (_, at) => this.#key(work, first + at));
    const many = (name: string, values: number, call: ColdWork['call']): ColdWork => ({
      name,
      callers: 1,
      values,
      call,
    });
    const one = (name: string, call: ColdWork['call']): ColdWork => ({
      name,
      callers: CALLERS,
      values: 1,
      call,
    });
    this.works = [
      one('get', async ({ native }, at) => check([await native.get(this.#key('get', at))], 1)),
      one('GET', async ({ redis }, at, caller) => {
        check([await redis[caller]!.getBuffer(this.#key('GET', at))], 1);
      }),
      many('MGET', MANY, async ({ redis }, at) => {
        check(await redis[0]!.mgetBuffer(keys('MGET', at, MANY)), MANY);
      }),
      many('range', MANY, async ({ native }, at) => {
        const values = [];
        const range = { gte: this.#key('range', at), lt: this.#key('range', at + MANY) };
        for await (const { value } of native.range(range)) values.push(value);
        check(values, MANY);
      }),
      one('HGET', async ({ redis }, at, caller) => {
        check([await redis[caller]!.hgetBuffer('large', `${(at * STRIDE) % this.share}`)], 1);
      }),
      many('HVALS', FIELDS, async ({ redis }, at) => {
        check(await redis[0]!.hvalsBuffer(this.#key('HVALS', at / FIELDS)), FIELDS);
      }),
      {
        ...many('EVAL', SCRIPT_KEYS, async ({ redis }, at, caller) => {
          const read = keys('EVAL', at, SCRIPT_KEYS);
          const bytes = await redis[caller]!.eval(SCRIPT, read.length, ...read, `sum/${caller}`);
          if (bytes !== SCRIPT_KEYS * VALUE_BYTES) throw new Error('a script is wrong');
        }),
        callers: 4,
      },
      one('put', ({ native }, at) => native.put(this.#key('put', at), 'new')),
      one('SET', ({ redis }, at, caller) => redis[caller]!.set(this.#key('SET', at), 'new')),
    ];
    this.share = Math.max(1, Math.floor(bytes / VALUE_BYTES / this.works.length / MANY)) * MANY;
  }

  async write({ native, redis }: ColdClients, signal: AbortSignal): Promise<void> {
    const value = Buffer.alloc(VALUE_BYTES, 'cold');
    const { works, share } = this;
    const write = (at: number, caller = 0): Promise<unknown> => {
      const { name } = works[at % works.length]!;
      const number = (Math.floor(at / works.length) * STRIDE) % share;
      if (name === 'HGET') return redis[caller]!.hset('large', `${number}`, value);
      if (name !== 'HVALS') return native.put(this.#key(name, number), value);
      const hash = this.#key(name, Math.floor(number / FIELDS));
      return redis[caller]!.hset(hash, `${number}`, value);
    };
    await drive(write, { inFlight: CALLERS, count: share * works.length, signal });
  }

  #key(work: string, number: number): string {
    return `${work}/${`${number}`.padStart(8, '0')}`;
  }
}

export const MOST_CALLERS: number = CALLERS;

function check(values: readonly (Uint8Array | null | undefined)[], count: number): void {
  const isRight = values.length === count && values.every((one) => one?.length === VALUE_BYTES);
  if (!isRight) throw new Error('a read of cold data is wrong');
}
