import { type Clock, DleError, type Logger } from '@dle/common';
import { FaultLog, sleep } from '@dle/common/internal';
import { forwardRequest } from '@dle/protocol';
import { FIRST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { LogProposal, RaftNode } from '@dle/raft';
import type { LogStore } from '@dle/storage';
import { clusterVersionOf, isServed, OLDEST_SERVED } from '../../base/shared/cluster-version.js';
import { RETRY_MS, type Waits } from '../../base/shared/waits.js';
import { type Batch, EntryDraft, evaluated, leaderChanged } from '../../state/records/batch.js';
import { SYSTEM_KEYS } from '../../state/records/system-keys.js';
import type { Coordinator } from '../../state/writes/coordinator.js';
import { waitForReadIndex } from '../leader/read-index.js';
import type { MemberChanges } from '../membership/member-changes.js';
import type { PeerTransport } from '../peers/peer-transport.js';

/** The pause after a failed attempt, in milliseconds. */
const FAILED_MS = 500;
const SUBJECT = 'the raise of the cluster version';

export interface VersionRaiseComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly waits: Pick<Waits, 'forwardMs'>;
  readonly access: { readonly adminHashes: readonly Uint8Array[] };
  readonly raft: RaftNode<LogProposal>;
  readonly store: LogStore;
  readonly transport: PeerTransport;
  readonly changes: MemberChanges;
  readonly coordinator: Coordinator;
}

/**
 * Raises the cluster version of old data to `OLDEST_SERVED`. Until then, the node takes part in
 * Raft, but serves no client. It goes no higher, so that the previous release can still run.
 *
 * A leader needs only a majority for that. A leader of the previous release does not raise the
 * version by itself, so its followers ask it to.
 */
export class VersionRaise {
  readonly #components: VersionRaiseComponents;
  readonly #faults: FaultLog;
  #isRunning = false;
  /** Whether the newest configuration has a cluster version that is too old. */
  #isDue = false;
  /** Why the last attempt has failed. */
  #obstacle: string | undefined;

  constructor(components: VersionRaiseComponents) {
    this.#components = components;
    this.#faults = new FaultLog(components);
    this.review();
  }

  /** Why the node serves no client yet. Undefined if its cluster version is no reason. */
  get problem(): string | undefined {
    if (!this.#isDue) return undefined;
    const { raft, transport } = this.#components;
    const version = clusterVersionOf(raft.core.configuration?.configuration);
    const waits = `it waits until its cluster version ${version} is raised to ${OLDEST_SERVED.version}`;
    if (raft.core.leader !== 0) return this.#obstacle ? `${waits}: ${this.#obstacle}` : waits;
    const absent = [...transport.peers].flatMap(({ absence }) => absence ?? []);
    const missing = absent.length > 0 ? `. It cannot reach ${absent.join(', ')}` : '';
    return `${waits}, which needs a leader${missing}`;
  }

  /** To be called when the newest configuration may have changed. */
  review(): void {
    const { configuration } = this.#components.raft.core;
    this.#isDue = configuration !== undefined && !isServed(configuration.configuration);
    if (this.#isDue && !this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    const { clock, raft } = this.#components;
    this.#isRunning = true;
    for (;;) {
      // The wait comes first, because Raft calls `review` in the middle of a step.
      await sleep(clock, this.#obstacle === undefined ? RETRY_MS : FAILED_MS);
      if (raft.stopped !== undefined || !this.#isDue) break;
      const { isLeader } = raft;
      try {
        await (isLeader ? this.#raise() : this.#askLeader());
        this.#obstacle = undefined;
      } catch (thrown) {
        const error = DleError.from(thrown);
        this.#obstacle = isLeader ? error.message : this.#advice(error);
        const message = `this node serves no client: ${this.problem}`;
        if (this.#isDue) this.#faults.report(SUBJECT, message, error);
      }
    }
    this.#faults.clear();
    this.#obstacle = undefined;
    this.#isRunning = false;
  }

  async #raise(): Promise<void> {
    const { raft, store, changes, logger } = this.#components;
    const { term } = raft.core;
    // The state then has all writes of clients: this leader accepts none before the raise.
    await waitForReadIndex(raft, 'linearizable');
    const from = clusterVersionOf(raft.core.configuration?.configuration);
    if (from === FIRST_CLUSTER_VERSION) {
      for await (const key of store.keys(SYSTEM_KEYS)) await this.#rename(key, term);
    }
    await changes.raiseOldVersion(term);
    logger.info({}, `the cluster version is raised from ${from} to ${OLDEST_SERVED.version}`);
  }

  /** At cluster version 1, clients can store keys that all later versions reserve. */
  async #rename(key: Uint8Array, term: number): Promise<void> {
    const { coordinator, logger } = this.#components;
    const renamed = Buffer.from(key);
    const evaluate = (batch: Batch): void => {
      // Under another leader, the key may have become one of the cluster.
      if (batch.term !== term) throw leaderChanged();
      renamed.set(SYSTEM_KEYS.lt);
      while (batch.state.has(renamed)) renamed.writeUInt32BE(renamed.readUInt32BE() + 1);
      const draft = new EntryDraft(false);
      draft.put(renamed, batch.state.read(key)!.value);
      draft.delete(key);
      // A full disk accepts the entry, because clients can delete nothing before the raise.
      draft.weigh(batch.state, Infinity);
      batch.add(draft);
    };
    const report = (): void => {
      const [from, to] = [key, renamed].map((bytes) => bytes.toHex());
      const message = `the key ${from} is renamed to ${to} (in hexadecimal digits), because the cluster reserves its first bytes`;
      logger.warn({ from, to }, message);
    };
    await evaluated(coordinator.writeParts.push, evaluate).then(report, (thrown: unknown) => {
      // The next leader would not log a rename that is committed after all.
      if (DleError.from(thrown).effect === 'unknown') report();
      throw thrown;
    });
  }

  async #askLeader(): Promise<void> {
    const { raft, transport, access, waits } = this.#components;
    const rpc = transport.peer(raft.core.leader)?.rpc('forward');
    // A newer leader would go to its newest version, and so close the way back.
    if (rpc?.welcome.level !== OLDEST_SERVED.version) return;
    const request = { op: 'finishUpgrade', forwarded: false } as const;
    const { control } = forwardRequest(request, access.adminHashes[0]);
    await rpc.request(control, undefined, { timeoutMs: waits.forwardMs }).catch((thrown) => {
      const { code, details } = DleError.from(thrown);
      // A leader answers so while it raises the version by itself.
      if (code !== 'DLE_UNAVAILABLE' && details?.reason !== 'changeUnderWay') throw thrown;
    });
  }

  #advice({ message }: DleError): string {
    const { id, configuration } = this.#components.raft.core;
    const isVoter = configuration?.configuration.voters.includes(id) === true;
    const way = isVoter
      ? `Run 'dle transfer ${id}': as the leader, this node raises the version by itself`
      : "Start a voter with this release, and make it the leader with 'dle transfer'";
    return `the leader runs ${OLDEST_SERVED.release}, and has not done that (${message}). ${way}`;
  }
}
