import type { Client } from '@dle/client';
import { DleError, isDleError } from '@dle/common';
import type { FaultyCluster } from './faulty-cluster.js';
import { rest } from './loops.js';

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
const BACKOFF_MS = 50;
const FINISH_TIMEOUT_MS = 20_000;

/** Changes members and leader of a cluster, one change after the other. */
export class Churn {
  readonly #cluster: FaultyCluster;
  readonly #client: Client;
  readonly #timeoutMs: number;
  #last: Promise<unknown> = Promise.resolve();
  /** A member without its data that is not replaced yet. There is never a second one. */
  #lost: { readonly id: number; readonly by: number } | undefined;

  /** `timeoutMs` limits each change with its retries. */
  constructor(cluster: FaultyCluster, timeoutMs: number = REQUEST_TIMEOUT_MS) {
    this.#timeoutMs = timeoutMs;
    this.#cluster = cluster;
    this.#client = cluster.processes.client(cluster.endpoints);
  }

  /**
   * Makes a change after the previous ones are complete. Resolves to `ok` or the reason of the
   * failure. `findVictim` is called when the change starts.
   */
  run(kind: ChurnKind, findVictim: () => Promise<number>): Promise<string> {
    const outcome = this.#last.then(async () => {
      const victim = await findVictim();
      return `node ${victim}: ${await this.#attempt(kind, victim)}`;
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

  #attempt(kind: ChurnKind, victim: number): Promise<string> {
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
    await this.#withRetries((options) =>
      this.#client.addMember(id, this.#cluster.addressOf(id), options),
    );
    await this.#withRetries((options) => this.#client.promoteMember(id, options));
    return 'ok';
  }

  async #shrink(id: number): Promise<string> {
    const voters = await this.#voters();
    if (voters.length <= LEAST_VOTERS) return 'too few would be left';
    this.#cluster.mayLeave(id);
    await this.#withRetries((options) => this.#client.removeMember(id, options));
    this.#cluster.left(id);
    return 'ok';
  }

  async #replace(id: number): Promise<string> {
    const by = await this.#cluster.startExtraNode();
    if (by === undefined) return 'no node is left';
    this.#cluster.joins(by);
    this.#cluster.mayLeave(id);
    await this.#withRetries((options) =>
      this.#client.replaceMember(id, by, this.#cluster.addressOf(by), options),
    );
    this.#cluster.left(id);
    return 'ok';
  }

  async #wipe(id: number): Promise<string> {
    if (this.#lost !== undefined) return 'one is lost already';
    const voters = await this.#voters();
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
    const voters = await this.#cluster.voters();
    // An attempt of unknown outcome may have succeeded, and a later change may have removed `by`.
    if (voters.length === 0 || voters.includes(id)) {
      this.#cluster.joins(by);
      await this.#withRetries((options) =>
        this.#client.replaceMember(id, by, this.#cluster.addressOf(by), options),
      );
    }
    this.#lost = undefined;
    return 'ok';
  }

  async #transfer(target: number): Promise<string> {
    await this.#client.transferLeadership(target, { timeoutMs: REQUEST_TIMEOUT_MS });
    return 'ok';
  }

  /** Returns the voters. Returns none if there is no leader in time, or they are still changing. */
  async #voters(): Promise<number[]> {
    const deadline = performance.now() + this.#timeoutMs;
    for (;;) {
      const voters = await this.#cluster.voters();
      if (voters.length > 0 || performance.now() > deadline) return voters;
      await rest(BACKOFF_MS);
    }
  }

  /**
   * Retries a change, as an operator would, while voters are behind or the leader changes. Both
   * happen on a busy machine. Changes are idempotent.
   */
  async #withRetries(change: (options: { timeoutMs: number }) => Promise<unknown>): Promise<void> {
    const deadline = performance.now() + this.#timeoutMs;
    for (;;) {
      try {
        await change({ timeoutMs: this.#timeoutMs });
        return;
      } catch (thrown) {
        const isBehind = isDleError(thrown) && thrown.details?.reason === 'wouldLoseQuorum';
        const isTemporary =
          isBehind || isDleError(thrown, 'DLE_OUTCOME_UNKNOWN', 'DLE_TRANSFER_FAILED');
        if (!isTemporary || performance.now() > deadline) throw thrown;
        await rest(BACKOFF_MS);
      }
    }
  }
}
