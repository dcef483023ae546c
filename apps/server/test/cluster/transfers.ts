import type { Client, Txn } from '@dle/client';
import { isDleError, type Random, SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import type { FaultyCluster } from './faulty-cluster.js';
import { type Transfer, transferProblems } from './history/transfers.js';
import { APART, Loops, rest } from './loops.js';

const ACCOUNTS = ['a', 'b', 'c', 'd'].map((name) => `${APART}account/${name}`);
const RECEIPTS = `${APART}receipt/`;
const WORKERS = 3;
const TIMEOUT_MS = 2_500;
const MAX_AMOUNT = 100;
const MAX_REST_MS = 20;

/**
 * Clients that change several keys in one transaction, and a client that reads these keys together.
 */
export class Transfers {
  readonly problems: string[] = [];
  readonly #client: Client;
  readonly #transfers: Transfer[] = [];
  readonly #loops = new Loops(this.problems);

  constructor(cluster: FaultyCluster, seed: number) {
    this.#client = cluster.processes.client(cluster.endpoints);
    for (let worker = 0; worker < WORKERS; worker++) {
      const random = new SeededRandom(seed * 100 + 70 + worker);
      let number = 0;
      this.#loops.run(() => this.#transfer(`${worker}.${number++}`, random));
    }
    this.#loops.run(() => this.#read());
  }

  /** Checks the accounts after all faults have ended. */
  async finish(): Promise<void> {
    await this.#loops.end();
    const receipts = new Set<string>();
    for await (const { key } of this.#client.range({ prefix: RECEIPTS }, { keysOnly: true })) {
      receipts.add(Buffer.from(key).toString().slice(RECEIPTS.length));
    }
    const balances = new Map(Object.entries(await this.#balances()));
    this.problems.push(...transferProblems(this.#transfers, receipts, balances));
  }

  async close(): Promise<void> {
    await this.#loops.end();
    await this.#client.close();
  }

  async #transfer(name: string, random: Random): Promise<void> {
    const place = randomBelow(random, ACCOUNTS.length);
    const from = ACCOUNTS[place]!;
    const to = ACCOUNTS[(place + 1 + randomBelow(random, ACCOUNTS.length - 1)) % ACCOUNTS.length]!;
    const amount = 1 + randomBelow(random, MAX_AMOUNT);
    const outcome = await this.#outcomeOf({ name, from, to, amount });
    this.#transfers.push({ name, from, to, amount, outcome });
    await rest(randomBelow(random, MAX_REST_MS));
  }

  async #outcomeOf({
    name,
    from,
    to,
    amount,
  }: Omit<Transfer, 'outcome'>): Promise<Transfer['outcome']> {
    const receipt = `${RECEIPTS}${name}`;
    const txn: Txn = {
      if: [{ key: receipt, absent: true }],
      do: [
        { increment: from, by: -amount },
        { increment: to, by: amount },
        { put: receipt, value: `${amount}` },
      ],
    };
    try {
      const { succeeded } = await this.#client.txn(txn, { timeoutMs: TIMEOUT_MS });
      return succeeded ? 'ok' : 'repeated';
    } catch (thrown) {
      if (!isDleError(thrown)) throw thrown;
      return thrown.effect === 'unknown' ? 'unknown' : 'failed';
    }
  }

  /** The sum of all accounts must never change. */
  async #read(): Promise<void> {
    try {
      const balances = await this.#balances();
      const sum = Object.values(balances).reduce((a, b) => a + b, 0);
      if (sum !== 0) this.problems.push(`half a transfer was read: ${JSON.stringify(balances)}`);
    } catch (thrown) {
      if (!isDleError(thrown)) throw thrown;
    }
    await rest(MAX_REST_MS);
  }

  async #balances(): Promise<Record<string, number>> {
    const entries = await this.#client.getMany(ACCOUNTS, { timeoutMs: TIMEOUT_MS });
    const amounts = entries.map(({ value }) => Number(value ? Buffer.from(value).toString() : 0));
    return Object.fromEntries(ACCOUNTS.map((account, place) => [account, amounts[place]!]));
  }
}
