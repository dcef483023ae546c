import type { Life } from '@dle/virtual';
import { POPPED } from '../checks/system-records.js';
import { settledConfiguration } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import { ambush, deafen } from '../faults/held-packets.js';
import { brief, type RedisRun } from './caller.js';
import { errorIn, type Words } from './connection.js';
import { Resident } from './resident.js';

const TTL_MS = 36_000_000;
/** A node that is cut off for longer may lose an element. The manual promises a minute. */
const PROMISED_MS = 60_000;
/** Without faults, an element is back within this time. */
const RETURN_MS = 20_000;
const TRACKING: readonly Words[] = [['OFF'], ['ON'], ['ON', 'NOLOOP'], ['ON', 'BCAST', 'NOLOOP']];

interface Kind {
  /** Adds two elements. */
  readonly fill: (key: string) => Words;
  readonly count: string;
  readonly pops: (key: string) => readonly Words[];
}

const KINDS: readonly Kind[] = [
  {
    fill: (key) => ['RPUSH', key, 'a', 'b'],
    count: 'LLEN',
    pops: (key) => [
      ['LPOP', key, 2],
      ['RPOP', key],
      ['BRPOP', key, 1],
      ['BLMPOP', 1, 1, key, 'LEFT', 'COUNT', 2],
    ],
  },
  {
    fill: (key) => ['ZADD', key, 1, 'a', 2.5, 'b'],
    count: 'ZCARD',
    pops: (key) => [
      ['ZPOPMIN', key, 2],
      ['BZPOPMAX', key, 1],
      ['ZMPOP', 1, key, 'MAX', 'COUNT', 2],
    ],
  },
  {
    fill: (key) => ['SADD', key, 'a', 'b'],
    count: 'SCARD',
    pops: (key) => [
      ['SPOP', key, 2],
      ['SPOP', key],
    ],
  },
];

interface FailedPop {
  readonly key: string;
  readonly kind: Kind;
  readonly machine: Machine;
  readonly life: Life;
  readonly sentAt: number;
  /** False if the client has left or lost its connection. The reply may then be lost on its way. */
  readonly hasError: boolean;
}

/**
 * A worker that pops from keys with an expiry, while its node often hears nothing more. The
 * elements of a pop that has got an error are back in the end, once, and their key still expires.
 */
export class FailedPops {
  readonly #run: RedisRun;
  readonly #client: Resident;
  readonly #database: number;
  readonly #failed: FailedPop[] = [];
  #keys = 0;
  #calmAt = 0;

  constructor(run: RedisRun) {
    this.#run = run;
    this.#database = run.dice.pick([0, 5]);
    this.#client = new Resident(run, 'popper', this.#database);
  }

  async work(): Promise<void> {
    while (!this.#run.isCalm) {
      await this.#pop(keyOf(++this.#keys), this.#client.dice.pick(KINDS));
      await this.#client.rest(2);
    }
    this.#calmAt = this.#run.cluster.time.now;
  }

  async audit(): Promise<void> {
    for (const pop of this.#failed) await this.#check(pop);
    await this.#client.insist([
      'DEL',
      ...Array.from({ length: this.#keys + 1 }, (_, at) => keyOf(at)),
    ]);
    this.#client.close();
  }

  async #pop(key: string, kind: Kind): Promise<void> {
    const client = this.#client;
    const { dice } = client;
    const { cluster } = this.#run;
    const machine = await client.pickNode();
    const { life } = machine;
    const tracking = ['CLIENT', 'TRACKING', ...dice.pick(TRACKING)];
    const setup = [['HELLO', dice.pick([2, 3])], ['SELECT', this.#database], tracking];
    const connection = await client.open(machine, setup);
    if (connection === undefined) return;
    const fill = [['MULTI'], kind.fill(key), ['PEXPIRE', key, TTL_MS], ['EXEC']];
    const isFilled = Array.isArray((await client.ask(connection, fill))?.at(-1));
    if (isFilled && !this.#run.isCalm) {
      const fate = dice.pick(['leaves', 'deaf', 'deaf'] as const);
      const loseAnswer = (): number => {
        deafen(cluster, machine, 1_500 + cluster.timeouts(dice.within(7, 10)));
        return 0;
      };
      const endAmbush = fate === 'deaf' ? ambush(cluster, machine, key, loseAnswer) : undefined;
      const timeoutMs =
        fate === 'leaves' ? dice.magnitude(cluster.timeouts(0.2)) : client.patienceMs;
      const sentAt = cluster.time.now;
      const [reply] =
        (await client.ask(connection, [dice.pick(kind.pops(key))], undefined, timeoutMs)) ?? [];
      endAmbush?.();
      const hasError = reply !== undefined && errorIn(reply) !== undefined;
      if (hasError) cluster.coverage.count('redis: pop failed');
      if (hasError || reply === undefined)
        this.#failed.push({ key, kind, machine, life, sentAt, hasError });
      if (reply === null) client.complain(`a pop has found nothing in ${key}`);
    }
    connection.close();
  }

  async #check(pop: FailedPop): Promise<void> {
    const client = this.#client;
    const { time, coverage, invariants } = this.#run.cluster;
    const { key, kind, hasError } = pop;
    const deadline = time.now + RETURN_MS + client.patienceMs;
    let count = await client.insist([kind.count, key]);
    for (let restMs = 50; hasError && count !== 2 && this.#isPromised(pop); restMs *= 1.5) {
      if (time.now > deadline) {
        client.complain(`${key} has ${brief(count)} of 2 elements after a pop that has failed`);
        return;
      }
      await client.sleep(restMs);
      count = await client.insist([kind.count, key]);
    }
    if (Number(count) > 2) client.complain(`${key} has ${count} elements instead of 2`);
    if ((await client.insist(['PTTL', key])) === -1) client.complain(`${key} has lost its expiry`);
    const writes = invariants.ledger.entries.filter(({ records }) =>
      records.some((record) => record.key.endsWith(key)),
    );
    if (count === 2 && writes.length > 1) coverage.count('redis: pop went back');
    if (count !== 2 && hasError) coverage.count('redis: pop lost with its node');
  }

  /** The node must live on as a member, and the disks must have room. */
  #isPromised({ machine, life, sentAt }: FailedPop): boolean {
    const { removed, coverage } = this.#run.cluster;
    const fills =
      coverage.counts.get('fault: fillDisk')! + coverage.counts.get('fault: fillReceiverDisk')!;
    const isAlive =
      !life.gone && !removed.has(machine) && machine.node?.internals.failure === undefined;
    // A node that was cut off may not know that it was removed.
    const settled = settledConfiguration(this.#run.cluster);
    const isMember =
      !settled || [...settled.voters, ...(settled.learners ?? [])].includes(machine.id);
    return isAlive && isMember && fills === 0 && this.#calmAt - sentAt < PROMISED_MS;
  }
}

function keyOf(number: number): string {
  return `${POPPED}${number}/`;
}
