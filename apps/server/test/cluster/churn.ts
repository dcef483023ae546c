import type { Client } from '@dle/client';
import { DleError, isDleError } from '@dle/common';
import type { FaultyCluster } from './faulty-cluster.js';

/**
 * - `grow`: adds a new node and promotes it.
 * - `shrink`: removes a member, unless three or fewer are left.
 * - `replace`: replaces a member by a new node.
 * - `wipe`: deletes the data of a member and replaces it.
 * - `transfer`: transfers leadership.
 */
export type ChurnKind = 'grow' | 'shrink' | 'replace' | 'wipe' | 'transfer';

const LEAST_VOTERS = 3;
/** Timeout for one request. A cluster with faults may refuse all changes for some time. */
const REQUEST_TIMEOUT_MS = 4_000;
const FINISH_TIMEOUT_MS = 20_000;

/** Changes members and leader of a cluster, one change after the other. */
export class Churn {
  readonly #cluster: FaultyCluster;
  readonly #client: Client;
  #last: Promise<unknown> = Promise.resolve();
  /** A member without its data that is not replaced yet. There is never a second one. */
  #lost: { readonly id: number; readonly by: number } | undefined;

  constructor(cluster: FaultyCluster) {
    this.#cluster = cluster;
    this.#client = cluster.processes.client(cluster.endpoints);
  }

  /**
   * Makes a change after the previous ones are complete. Resolves to `ok` or the reason of the
   * failure. `findVictim` is called when the change starts.
   */
  carryOut(kind: ChurnKind, findVictim: () => Promise<number>): Promise<string> {
    const outcome = this.#last.then(async () => {
      const victim = await findVictim();
      return `node ${victim}: ${await this.#try(kind, victim)}`;
    });
    this.#last = outcome.catch(() => {});
    return outcome;
  }

  /** Replaces a lost member after all faults have ended. */
  async finish(): Promise<void> {
    await this.#last;
    const deadline = performance.now() + FINISH_TIMEOUT_MS;
    while (this.#lost !== undefined) {
      const outcome = await this.#outcomeOf(() => this.#replaceLost());
      if (performance.now() > deadline) throw new Error(`a lost member stays: ${outcome}`);
    }
  }

  async close(): Promise<void> {
    await this.#client.close();
  }

  #try(kind: ChurnKind, victim: number): Promise<string> {
    return this.#outcomeOf(() => {
      switch (kind) {
        case 'grow':
          return this.#grow();
        case 'shrink':
          return this.#shrink(victim);
        case 'replace':
          return this.#replace(victim);
        case 'wipe':
          return this.#wipe(victim);
        case 'transfer':
          return this.#transfer(victim);
      }
    });
  }

  async #outcomeOf(change: () => Promise<string>): Promise<string> {
    try {
      return await change();
    } catch (thrown) {
      if (!isDleError(thrown)) throw thrown;
      const { code, details } = DleError.from(thrown);
      return details?.reason === undefined ? code : `${code} (${details.reason})`;
    }
  }

  async #grow(): Promise<string> {
    const id = await this.#cluster.startExtraNode();
    if (id === undefined) return 'no node is left';
    // The node may be a member from here on, even if the request fails.
    this.#cluster.joins(id);
    await whenUpToDate((options) =>
      this.#client.addMember(id, this.#cluster.addressOf(id), options),
    );
    await whenUpToDate((options) => this.#client.promoteMember(id, options));
    return 'ok';
  }

  async #shrink(id: number): Promise<string> {
    const voters = await this.#cluster.voters();
    if (voters.length <= LEAST_VOTERS) return 'too few would be left';
    this.#cluster.mayLeave(id);
    await whenUpToDate((options) => this.#client.removeMember(id, options));
    this.#cluster.left(id);
    return 'ok';
  }

  async #replace(id: number): Promise<string> {
    const by = await this.#cluster.startExtraNode();
    if (by === undefined) return 'no node is left';
    this.#cluster.joins(by);
    this.#cluster.mayLeave(id);
    await whenUpToDate((options) =>
      this.#client.replaceMember(id, by, this.#cluster.addressOf(by), options),
    );
    this.#cluster.left(id);
    return 'ok';
  }

  async #wipe(id: number): Promise<string> {
    if (this.#lost !== undefined) return 'one is lost already';
    const voters = await this.#cluster.voters();
    if (voters.length < LEAST_VOTERS) return 'too few would be left';
    // The cluster may have refused to add it.
    if (!voters.includes(id)) return 'it is not a member';
    const by = await this.#cluster.startExtraNode();
    if (by === undefined) return 'no node is left';
    await this.#cluster.wipe(id);
    this.#lost = { id, by };
    return this.#replaceLost();
  }

  async #replaceLost(): Promise<string> {
    const { id, by } = this.#lost!;
    this.#cluster.joins(by);
    await whenUpToDate((options) =>
      this.#client.replaceMember(id, by, this.#cluster.addressOf(by), options),
    );
    this.#lost = undefined;
    return 'ok';
  }

  async #transfer(target: number): Promise<string> {
    await this.#client.transferLeadership(target, { timeoutMs: REQUEST_TIMEOUT_MS });
    return 'ok';
  }
}

/** Asks again, as an operator would, while voters are behind. On a busy machine they often are. */
async function whenUpToDate(change: (options: { timeoutMs: number }) => Promise<unknown>) {
  const deadline = performance.now() + REQUEST_TIMEOUT_MS;
  for (;;) {
    try {
      return await change({ timeoutMs: REQUEST_TIMEOUT_MS });
    } catch (thrown) {
      const isBehind = isDleError(thrown) && thrown.details?.reason === 'wouldLoseQuorum';
      if (!isBehind || performance.now() > deadline) throw thrown;
    }
  }
}
