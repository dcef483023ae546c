import { Client } from '@dle/client';
import { isDleError, silentLogger } from '@dle/common';
import { Dice } from '@dle/common/testing';
import { isolated } from '@dle/virtual';
import { EXPECTED_CODES } from '../clients/call-log.js';
import { openAccounts, problemOf, TableLedger, TableProcess } from '../clients/table-process.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { drawThresholds, withThresholds } from '../thresholds.js';
import { FaultyRun, HOSTS } from './faulty-run.js';

/** Three processes with changing definitions of one table, under the faults that the seed chooses. */
class TablesRun {
  readonly ledger = new TableLedger();
  readonly #faults: FaultyRun;
  readonly #cluster: SimCluster;
  readonly #processes: TableProcess[] = [];
  #starts = 0;

  constructor(seed: number) {
    this.#faults = new FaultyRun(seed, this.ledger.problems);
    this.#cluster = this.#faults.cluster;
  }

  async run(): Promise<void> {
    const { acknowledged } = this.ledger;
    await this.#faults.form();
    for (const at of HOSTS.keys()) this.#start(at);
    await this.#faults.until('a transfer', () => acknowledged.size > 0);
    await this.#faults.suffer((at) => {
      this.#processes[at]!.kill();
      this.#start(at);
    });
    const { size } = acknowledged;
    await this.#faults.until('more transfers', () => acknowledged.size > size + 10);
    for (const process of this.#processes) process.kill();
    let isChecked = false;
    void this.#checkAtLast().then(() => (isChecked = true));
    await this.#faults.until('the last check', () => isChecked);
  }

  async #checkAtLast(): Promise<void> {
    const cluster = this.#cluster;
    const life = cluster.makeLife();
    const sockets = cluster.network.socketsOf(life, HOSTS[0]!);
    const client = new Client(
      { clock: life.clock, random: cluster.dice.random, sockets },
      { endpoints: cluster.machines.map(({ address }) => address), logger: silentLogger },
    );
    for (;;) {
      try {
        await this.#checkIndexes(client);
        return await this.#checkTransfers(client);
      } catch (thrown) {
        if (!isDleError(thrown, ...EXPECTED_CODES))
          return void this.ledger.problems.push(`${thrown}`);
      }
    }
  }

  async #checkIndexes(client: Client): Promise<void> {
    for (const release of [0, 1, 2]) {
      const accounts = await openAccounts(client, release);
      await accounts.ready();
      const problem = problemOf((await accounts.page()).items);
      if (problem !== undefined) throw new Error(`the table ${problem}`);
      for (const index of Object.keys(accounts.by)) {
        const { missing, stale, duplicates } = await accounts.verify(index);
        if (missing + stale + duplicates.length === 0) continue;
        throw new Error(
          `the index ${index} lacks ${missing} entries, has ${stale} stale ones, and [${duplicates}] twice`,
        );
      }
    }
  }

  async #checkTransfers(client: Client): Promise<void> {
    const { acknowledged, refused } = this.ledger;
    const count = Number(await client.get('transfers'));
    const keys = Array.from({ length: count }, (_, at) => `transfer/${at + 1}`);
    const names = (await client.getMany(keys)).map(({ value }) => value?.toString());
    if (names.includes(undefined)) throw new Error('the numbers of the transfers have a gap');
    if (new Set(names).size < count) throw new Error('a transfer was committed twice');
    const ghost = names.find((name) => refused.has(name!));
    if (ghost !== undefined) throw new Error(`the refused transfer ${ghost} was committed`);
    for (const [name, number] of acknowledged) {
      if (names[number - 1] !== name) throw new Error(`the transfer ${name} is lost`);
    }
  }

  #start(at: number): void {
    const name = `${++this.#starts}`;
    this.#processes[at] = new TableProcess(this.#cluster, this.ledger, name, HOSTS[at]!);
  }
}

/** The workload `tables`. Throws at a violation, and returns what the run has done. */
export async function runTables(seed: number): Promise<{ transfers: number; drops: number }> {
  const run = new TablesRun(seed);
  await withThresholds(drawThresholds(new Dice(seed, 3)), () => isolated(() => run.run()));
  return { transfers: run.ledger.acknowledged.size, drops: run.ledger.drops };
}
