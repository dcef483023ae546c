import { type Logger, toBytes } from '@dle/common';
import { TaskQueue } from '@dle/common/internal';
import type { Address, Answer, Control } from '@dle/net';
import { isServed } from '../../base/shared/cluster-version.js';
import { unavailable } from '../../base/shared/errors.js';
import {
  type MasterRecord,
  parseMasterRecord,
  type Sentinel,
} from '../../base/shared/named-master.js';
import type { Waits } from '../../base/shared/waits.js';
import { EntryDraft } from '../../state/records/batch.js';
import { MASTER_KEY } from '../../state/records/system-keys.js';
import type { Replica } from '../../state/replica/replica.js';
import type { Coordinator } from '../../state/writes/coordinator.js';
import type { Peer } from '../peers/peer.js';
import { askMember, type ChoiceParts, failOver } from './operator-choice.js';
import { bestOf, type Candidate } from './ranking.js';
import { waitForReadIndex } from './read-index.js';

/** The request with which members ask the leader for the master, and the leader tells them. */
export const MASTER = 'master';
const MAX_NAMES = 64;

/** What a Redis port wants from the leader, besides the record. */
export interface MasterQuestion {
  /** A client has asked for the master under this name. */
  readonly name?: string | undefined;
  /** This node stops, and must not be the master. */
  readonly leaving?: number | undefined;
  readonly failsOver?: boolean | undefined;
}

interface MasterParts extends ChoiceParts {
  readonly replica: Replica;
  readonly coordinator: Coordinator;
}

export interface MasterKeeperComponents {
  readonly logger: Logger;
  readonly waits: Waits;
  readonly consensus: () => MasterParts | undefined;
  /** Undefined if this node has no Redis port. */
  readonly sentinel: () => Sentinel | undefined;
}

/**
 * Keeps the record that says which node the sentinels name. Only the leader reads and writes it.
 * It tells the other members, so that one with a slow disk knows the master too. There is no record
 * until a client has asked a sentinel.
 */
export class MasterKeeper {
  readonly #components: MasterKeeperComponents;
  readonly #updates = new TaskQueue();
  #known: MasterRecord | undefined;
  /** The term in which this node has read the record as the leader. */
  #readIn = 0;
  #isReviewing = false;
  #isLeaving = false;

  constructor(components: MasterKeeperComponents) {
    this.#components = components;
  }

  get known(): MasterRecord | undefined {
    return this.#known;
  }

  /**
   * Asks the leader for the master. @throws DleError if there is no leader, or it does not answer
   */
  async ask(question: MasterQuestion): Promise<MasterRecord | undefined> {
    const consensus = this.#consensus();
    const { raft, transport } = consensus;
    const leader = transport.peer(raft.core.leader);
    this.#isLeaving ||= question.leaving !== undefined;
    if (raft.isLeader) await this.#serve(question);
    else {
      const { record } = await askMember(consensus, leader, { op: MASTER, ...question });
      await this.#adopt(parseMasterRecord(record));
    }
    return this.#known;
  }

  /** Answers the request `MASTER` of another member. */
  async answer({ record, flows, ...question }: Control): Promise<Answer> {
    if (record !== undefined) await this.#adopt(parseMasterRecord(record));
    else if (flows === true) await this.#components.sentinel()?.whenFlowing();
    else await this.#serve(question as MasterQuestion);
    return { control: { record: this.#known } };
  }

  /** To be called with each result of a probe. */
  probed(peer: Peer): void {
    const consensus = this.#components.consensus();
    if (consensus === undefined) return;
    const { isLeader, core } = consensus.raft;
    if (!isLeader) return;
    if (this.#isReviewing || (this.#readIn === core.term && this.#known === undefined)) return;
    if (peer.report?.master?.epoch !== this.#known?.epoch) this.#tell(consensus, peer);
    this.#isReviewing = true;
    // After a failure, the next probe starts another review.
    void Promise.allSettled([this.update()]).then(() => {
      this.#isReviewing = false;
    });
  }

  /** Lets this leader write the record, if the master has to change or `name` is new. */
  update(name?: string): Promise<void> {
    return this.#updates.run(async () => {
      const consensus = this.#consensus();
      await this.#read(consensus);
      const old = this.#known;
      let next = this.#next(consensus, name);
      const peer = old && consensus.transport.peer(old.node);
      if (next && next.node !== old?.node && peer?.isAnswering && peer.report?.health?.canLead) {
        // Clients end their side of a connection when the master changes, and their commands are
        // then not retried. So the change waits until the commands at the old master flow again.
        await askMember(consensus, peer, { op: MASTER, flows: true }).catch(() => {});
        next = this.#next(consensus, name);
      }
      if (next === undefined) return;
      await store(consensus, next);
      if (next.node !== old?.node) {
        this.#components.logger.info({}, `the sentinels name node ${next.node} as the master`);
      }
      const announced = this.#adopt(next);
      for (const one of consensus.transport.peers) this.#tell(consensus, one);
      await announced;
    });
  }

  /** Returns the address of the Redis port of a member, if it has one. */
  addressOf(id: number): Address | undefined {
    const { raft, transport } = this.#consensus();
    if (id === raft.core.id) return this.#components.sentinel()?.address;
    return transport.peer(id)?.redisAddress;
  }

  async #serve({ name, leaving, failsOver }: MasterQuestion): Promise<void> {
    const consensus = this.#consensus();
    if (!consensus.raft.isLeader) throw unavailable('the leader has changed; try again');
    await waitForReadIndex(consensus.raft, 'followerLease');
    // The successor is chosen from fresh reports, because a member may just have restarted.
    if (leaving !== undefined) await consensus.transport.refreshReports();
    await this.update(name);
    if (failsOver) await failOver(consensus);
  }

  async #read({ raft, replica }: MasterParts): Promise<void> {
    const { term } = raft.core;
    if (this.#readIn === term) return;
    if (!isServed(raft.core.configuration?.configuration)) {
      throw unavailable('the leader is raising the cluster version; try again');
    }
    await waitForReadIndex(raft, 'linearizable');
    // If the record is damaged, the next update goes on with what this node has heard.
    this.#readIn = term;
    const stored = replica.state.read(MASTER_KEY);
    if (stored) await this.#adopt(parseMasterRecord(JSON.parse(`${Buffer.from(stored.value)}`)));
  }

  /** Returns the record to write. Undefined if the present one is right. */
  #next(consensus: MasterParts, name: string | undefined): MasterRecord | undefined {
    const old = this.#known;
    const master = old || name !== undefined ? this.#choose(consensus) : undefined;
    const address = master && this.addressOf(master.id);
    if (master === undefined || address === undefined) return undefined;
    const { names = [], epoch = 0 } = old ?? {};
    const isNew = name !== undefined && !names.includes(name);
    // A member ignores a record below the epoch that it knows, and the stored one may be damaged.
    const epochs = [...consensus.transport.peers].map(({ report }) => report?.master?.epoch ?? 0);
    const newest = Math.max(epoch, ...epochs);
    const facts = { node: master.id, ...address, isChosen: master.isChosen, epoch: newest };
    const isSame = Object.entries(facts).every(([key, value]) => Object(old)[key] === value);
    if (isSame && !isNew) return undefined;
    return {
      ...facts,
      epoch: newest + 1,
      names: isNew ? [...names, name].slice(-MAX_NAMES) : names,
    };
  }

  /** Returns the voter that is the master from now on. */
  #choose({ leaderChoice, transport }: MasterParts): Candidate | undefined {
    const all = leaderChoice.candidates().flatMap((one) => {
      const peer = transport.peer(one.id);
      if (one.isLeader ? this.#isLeaving : this.#isGone(peer)) return [];
      // A master that pauses or falls behind for a moment keeps its clients.
      const isAble = peer?.report?.health?.canLead ?? true;
      return one.isMaster ? { ...one, isAble } : one;
    });
    const master = all.find(({ isMaster }) => isMaster);
    // Nothing is decided until the master has answered for the first time.
    if (master && !master.isLeader && !transport.peer(master.id)!.report) return undefined;
    // With the lowest id first, a rolling restart in either direction moves clients at most twice.
    const best = bestOf(all.filter(({ id }) => this.addressOf(id)).sort((a, b) => a.id - b.id));
    if (master?.isAble !== true || this.addressOf(master.id) === undefined) return best;
    // In a planned change, the leadership moves first.
    const isDue = bestOf(all)!.isLeader && (leaderChoice.isAutomatic || best!.isChosen);
    return isDue ? best : master;
  }

  #isGone(peer: Peer | undefined): boolean {
    if (peer === undefined || peer.isDown || (peer.report && !peer.report.health)) return true;
    return peer.unansweredMs > this.#components.waits.masterMs;
  }

  #tell(consensus: MasterParts, peer: Peer): void {
    if (this.#known === undefined || !peer.isAnswering) return;
    askMember(consensus, peer, { op: MASTER, record: this.#known }).catch(() => {});
  }

  async #adopt(record: MasterRecord | undefined): Promise<void> {
    if (record === undefined || record.epoch < (this.#known?.epoch ?? 0)) return;
    this.#known = record;
    await this.#components.sentinel()?.announce();
  }

  #consensus(): MasterParts {
    const consensus = this.#components.consensus();
    if (consensus !== undefined) return consensus;
    throw unavailable('Raft does not run on this node at the moment; try again');
  }
}

async function store({ coordinator }: MasterParts, record: MasterRecord): Promise<void> {
  await new Promise<void>((resolve, reject) =>
    coordinator.writeParts.push({
      evaluate: (batch) => {
        const draft = new EntryDraft();
        draft.put(MASTER_KEY, toBytes(JSON.stringify(record)));
        // A full disk accepts the record, because clients need a master to delete keys.
        draft.weigh(batch.state, Infinity);
        batch.add(draft);
      },
      settle: (error) => (error === undefined ? resolve() : reject(error)),
    }),
  );
}
