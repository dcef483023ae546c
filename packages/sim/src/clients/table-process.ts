import { Client, json, type Table, type TableIndex, typed } from '@dle/client';
import { DleError, isDleError, silentLogger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { Dice } from '@dle/common/testing';
import type { Life } from '@dle/virtual';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { EXPECTED_CODES } from './call-log.js';

/** The coins of all accounts add up to 0. Only a guest has none, and may expire. */
interface Account {
  readonly id: number;
  readonly coins: number;
  readonly name: string;
  readonly isGuest: boolean;
}

type Indexes = Record<string, TableIndex<Account, readonly never[], boolean>>;
type Accounts = Table<Account, Account, readonly [number], Indexes>;

/** The indexes of three releases of an application. */
const RELEASES = [
  { indexes: { coins: ['coins'] }, unique: { name: ['name'] } },
  { indexes: { guests: ['isGuest', 'name'] }, unique: { name: ['name'] } },
  { indexes: { coins: ['coins'] }, unique: { both: ['name', 'coins'] } },
] as const;
const ACCOUNTS = 6;
const NAMES = 20;

/** What the processes of a run have seen. */
export class TableLedger {
  readonly problems: string[] = [];
  /** Each transfer takes the next number, and stores its name under it. */
  readonly acknowledged: Map<string, number> = new Map();
  readonly refused: Set<string> = new Set();
  drops = 0;
}

export function openAccounts(client: Client, release: number): Promise<Accounts> {
  const definition = { schema: typed<Account>(), key: ['id'], ...RELEASES[release]! } as const;
  return client.table('accounts', definition as never) as Promise<unknown> as Promise<Accounts>;
}

/** The workload `tables`: a process of one release, which writes, reads and drops indexes. */
export class TableProcess {
  readonly life: Life;
  readonly #cluster: SimCluster;
  readonly #ledger: TableLedger;
  readonly #name: string;
  readonly #dice: Dice;
  readonly #client: Client;
  #transfers = 0;

  constructor(cluster: SimCluster, ledger: TableLedger, name: string, host: number) {
    this.#cluster = cluster;
    this.#ledger = ledger;
    this.#name = name;
    this.#dice = new Dice(cluster.dice.random.nextUint32(), 0);
    this.life = cluster.makeLife();
    const sockets = cluster.network.socketsOf(this.life, host);
    this.#client = new Client(
      { clock: this.life.clock, random: this.#dice.random, sockets },
      { endpoints: cluster.machines.map(({ address }) => address), logger: silentLogger },
    );
    void this.#run();
  }

  kill(): void {
    this.life.end();
    this.#cluster.network.processEnded(this.life);
  }

  async #run(): Promise<void> {
    const dice = this.#dice;
    for (;;) {
      const release = dice.between(0, RELEASES.length - 1);
      const accounts = await openAccounts(this.#client, release).catch(this.#expect);
      const work = async (): Promise<void> => {
        for (let calls = 0; calls < 8; calls++) {
          if (accounts !== undefined) await this.#call(accounts).catch(this.#expect);
          await sleep(this.life.clock, dice.between(1, this.#cluster.timeouts(0.1)));
        }
      };
      await Promise.all([work(), work()]);
    }
  }

  async #call(accounts: Accounts): Promise<unknown> {
    const dice = this.#dice;
    const name = `n${dice.between(1, NAMES)}`;
    const index = dice.pick(Object.keys(accounts.by));
    if (dice.chance(0.35)) return this.#transfer(accounts);
    if (dice.chance(0.3)) return this.#audit(accounts, index);
    if (dice.chance(0.15) && index !== 'name') {
      await accounts.dropIndex(index);
      return this.#ledger.drops++;
    }
    const id = dice.between(0, 2 * ACCOUNTS - 1);
    if (id < ACCOUNTS || dice.chance(0.3)) return accounts.update(id, (one) => ({ ...one, name }));
    if (dice.chance(0.2)) return accounts.del(id);
    const ttlMs = dice.chance(0.7) ? dice.between(1, this.#cluster.timeouts(3)) : undefined;
    return accounts.put({ id, coins: 0, name, isGuest: true }, { ttlMs });
  }

  async #transfer(accounts: Accounts): Promise<void> {
    const dice = this.#dice;
    const own = `${this.#name}/${++this.#transfers}`;
    const [from, to] = [dice.between(0, ACCOUNTS - 1), dice.between(0, ACCOUNTS - 1)];
    const [amount, numbers] = [dice.between(1, 9), this.#client.space('', json<number>())];
    try {
      const number = await this.#client.transact(async (tx) => {
        for (const [id, by] of [
          [from, -amount],
          [to, amount],
        ] as const) {
          const before = await tx.get(accounts, id);
          const { coins = 0, name = `first ${id}` } = before ?? {};
          tx.put(accounts, { id, coins: coins + by, name, isGuest: false });
        }
        const next = await tx.update(numbers, 'transfers', (last = 0) => last + 1);
        tx.put(`transfer/${next}`, own);
        return next;
      });
      this.#ledger.acknowledged.set(own, number);
    } catch (thrown) {
      if (DleError.from(thrown).effect === 'none') this.#ledger.refused.add(own);
      throw thrown;
    }
  }

  /** An index shows all accounts at one moment. */
  async #audit(accounts: Accounts, index: string): Promise<void> {
    const level = this.#dice.pick(['linearizable', 'follower', 'stale'] as const);
    const { items } = await accounts.by[index]!.page([], { level });
    const problem = problemOf(items);
    if (problem !== undefined) this.#ledger.problems.push(`a page of ${index} ${problem}`);
  }

  readonly #expect = (error: unknown): undefined => {
    if (isDleError(error, ...EXPECTED_CODES, 'DLE_DUPLICATE', 'DLE_CORRUPT')) return;
    if (isDleError(error, 'DLE_INVALID_ARGUMENT') && error.message.includes('dropped')) return;
    this.#ledger.problems.push(`${this.#name} got: ${error}`);
  };
}

/** Checks all accounts of one moment. */
export function problemOf(accounts: readonly Account[]): string | undefined {
  const sum = accounts.reduce((all, { coins }) => all + coins, 0);
  if (sum !== 0) return `has ${sum} coins`;
  return new Set(accounts.map(({ id }) => id)).size < accounts.length
    ? 'has an account twice'
    : undefined;
}
