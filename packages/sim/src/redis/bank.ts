import { isDeepStrictEqual } from 'node:util';
import { OF_REDIS } from '../checks/system-records.js';
import { brief, Caller, type Outcome, type RedisRun } from './caller.js';
import { errorIn, type Reply, type Words } from './connection.js';

const JOURNAL = `${OF_REDIS}journal`;
const ACCOUNTS = Array.from({ length: 10 }, (_, at) => `${OF_REDIS}account/${at}`);
/** Probability that a transfer goes to all accounts, which takes many pieces. */
const TO_ALL = 0.15;

/** Keys: the journal, the account that pays, and those that get the amount. */
const TRANSFER = `for at = 3, #KEYS do
  redis.call('DECRBY', KEYS[2], ARGV[2])
  redis.call('INCRBY', KEYS[at], ARGV[2])
end
return redis.call('RPUSH', KEYS[1], ARGV[1])`;

/** Keys: the journal and all accounts. */
const STATEMENT = `local balances = {}
for at = 2, #KEYS do balances[at - 1] = tonumber(redis.call('GET', KEYS[at]) or 0) end
return { redis.call('LRANGE', KEYS[1], 0, -1), balances }`;

interface Transfer {
  readonly from: string;
  readonly to: readonly string[];
  readonly amount: number;
  /** The reply is the length of the journal. */
  outcome: Outcome;
}

/**
 * Clients that move amounts between keys with a script. Each transfer takes effect once and as a
 * whole, and every node knows a script that one has loaded.
 */
export class Bank {
  readonly #run: RedisRun;
  readonly #tellers: readonly Caller[];
  readonly #transfers = new Map<string, Transfer>();
  /** The SHA-1 of the scripts. */
  #transfer = '';
  #statement = '';

  constructor(run: RedisRun) {
    this.#run = run;
    const database = run.dice.pick([0, 3]);
    const { tellers: length } = run.plan;
    this.#tellers = Array.from({ length }, (_, at) => new Caller(run, `teller${at}`, database));
  }

  async work(): Promise<void> {
    const first = this.#tellers[0]!;
    this.#transfer = (await first.insist(['SCRIPT', 'LOAD', TRANSFER])) as string;
    this.#statement = (await first.insist(['SCRIPT', 'LOAD', STATEMENT])) as string;
    await Promise.all(this.#tellers.map((teller) => this.#serve(teller)));
  }

  async audit(): Promise<void> {
    const first = this.#tellers[0]!;
    // Without faults, a step in pieces must succeed.
    while (!(await this.#move(first, true)));
    while (!(await this.#compare(first)));
    for (const teller of this.#tellers) teller.close();
  }

  async #serve(teller: Caller): Promise<void> {
    while (!this.#run.isCalm) {
      if (teller.dice.chance(0.25)) await this.#compare(teller);
      else await this.#move(teller, teller.dice.chance(TO_ALL));
      await teller.rest(2);
    }
  }

  /** Returns whether the transfer is acknowledged. */
  async #move(teller: Caller, isToAll: boolean): Promise<boolean> {
    const { dice } = teller;
    const { coverage } = this.#run.cluster;
    const [id, from, amount] = [teller.newMember(1), dice.pick(ACCOUNTS), dice.between(1, 999)];
    const to = isToAll ? ACCOUNTS : [dice.pick(ACCOUNTS)];
    const transfer: Transfer = { from, to, amount, outcome: { kind: 'unknown' } };
    this.#transfers.set(id, transfer);
    const keys: Words = [to.length + 2, JOURNAL, from, ...to];
    const outcome = await teller.call(['EVALSHA', this.#transfer, ...keys, id, amount]);
    transfer.outcome = outcome;
    if (outcome.kind !== 'done') return false;
    if (typeof outcome.reply !== 'number') teller.complain(`${id} got ${brief(outcome.reply)}`);
    coverage.count(isToAll ? 'redis: script on many keys run' : 'redis: script run');
    return true;
  }

  /** Returns whether it has got a statement. */
  async #compare(teller: Caller): Promise<boolean> {
    const acknowledged = [...this.#transfers].flatMap(([id, { outcome }]) =>
      outcome.kind === 'done' ? [{ id, length: outcome.reply as number }] : [],
    );
    const keys: Words = [ACCOUNTS.length + 1, JOURNAL, ...ACCOUNTS];
    const outcome = await teller.call(['EVALSHA_RO', this.#statement, ...keys]);
    if (outcome.kind !== 'done') return false;
    const problem = errorIn(outcome.reply) ?? this.#problemOf(outcome.reply, acknowledged);
    if (problem !== undefined) teller.complain(problem);
    return true;
  }

  #problemOf(
    statement: Reply,
    acknowledged: readonly { id: string; length: number }[],
  ): string | undefined {
    const [journal, balances] = statement as [string[], number[]];
    const expected = ACCOUNTS.map(() => 0);
    for (const [at, id] of journal.entries()) {
      if (journal.indexOf(id) < at) return `${id} has run twice`;
      const { from, to, amount, outcome } = this.#transfers.get(id)!;
      if (outcome.kind === 'refused') return `${id} was refused, and has run`;
      expected[ACCOUNTS.indexOf(from)]! -= amount * to.length;
      for (const account of to) expected[ACCOUNTS.indexOf(account)]! += amount;
    }
    const missing = acknowledged.find(({ id, length }) => journal[length - 1] !== id);
    if (missing !== undefined)
      return `${missing.id} is not number ${missing.length} of the journal`;
    if (isDeepStrictEqual(balances, expected)) return undefined;
    return `the balances are ${balances}, and by the journal ${expected}`;
  }
}
