import { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { PinnedClient } from '@dle/server/testing';
import type { HoldRule, Life } from '@dle/virtual';
import { OF_REDIS } from '../checks/system-records.js';
import type { Machine } from '../cluster/machine.js';
import { ambush, deafen, isBetweenNodes, strand } from '../faults/held-packets.js';
import type { RedisRun } from './caller.js';
import { errorIn } from './connection.js';
import { leaderOf, Resident } from './resident.js';

const KEY = `${OF_REDIS}late`;
const VALUE = 'late.';

/**
 * One writer of one key, whose forwarded writes the network holds back beyond their bound. A write
 * for which a node has reported a failure is in the log before the next one, or never.
 */
export class LateWrites {
  readonly #run: RedisRun;
  readonly #client: Resident;
  /** The bound of the manual, in milliseconds. */
  readonly #boundMs: number;
  /** The writes that have no answer from their node. They may take effect at any time. */
  readonly #unanswered = new Set<number>();
  /** Until when the answers to probes from and to a process are held back. */
  readonly #probesHeld = new WeakMap<Life, number>();
  /** Whether it holds back only the writes just after a start, so as to miss none of these. */
  readonly #awaitsStarts: boolean;
  #writes = 0;
  /** When the last write that is held back arrives. */
  #heldUntil = 0;

  constructor(run: RedisRun) {
    this.#run = run;
    this.#client = new Resident(run, 'forwarder');
    this.#awaitsStarts = run.dice.chance(0.5);
    this.#boundMs = Math.max(1_000, run.cluster.timeouts(2));
    for (const { life, node } of run.cluster.machines) if (node) this.#probesHeld.set(life, 0);
    run.cluster.network.holdRules.add(this.#watchPackets);
  }

  async work(): Promise<void> {
    const client = this.#client;
    const { cluster } = this.#run;
    while (!this.#run.isCalm) {
      const machine = await client.pickNode(
        (one) =>
          !isLeader(one) &&
          (this.#isNew(one) || !cluster.machines.some((other) => this.#isNew(other))),
      );
      const isNew = this.#isNew(machine);
      const isHeld = !isLeader(machine) && !this.#run.isCalm && (isNew || !this.#awaitsStarts);
      if (isNew) cluster.coverage.count('write at a follower just after a start');
      if (!this.#awaitsStarts && client.dice.chance(0.3)) await this.#set(machine, isHeld);
      else await this.#put(machine, isHeld);
      // The worst moment for the next write: right after the failure.
      if (isHeld) await this.#put(await client.pickNode(isLeader), false);
      await client.rest();
    }
  }

  async audit(): Promise<void> {
    const client = this.#client;
    const { time, network, invariants } = this.#run.cluster;
    await client.sleep(this.#heldUntil - time.now);
    await client.insist(['GET', KEY]);
    client.close();
    network.holdRules.delete(this.#watchPackets);
    let newest = 0;
    for (const { key, value } of invariants.ledger.entries.flatMap(({ records }) => records)) {
      if (key !== KEY) continue;
      const number = Number.parseInt(latin1(value!).slice(VALUE.length), 10);
      if (number <= newest && !this.#unanswered.has(number)) {
        client.complain(`write ${number} has taken effect after write ${newest}`);
      }
      newest = Math.max(newest, number);
    }
  }

  /** The node loses the connection on which it has forwarded the put. */
  async #put(machine: Machine, isHeld: boolean): Promise<void> {
    const client = this.#client;
    const { cluster } = this.#run;
    const number = ++this.#writes;
    const hold: Parameters<typeof ambush>[3] = (socket) =>
      strand(cluster, socket, this.#hold(this.#boundMs * client.dice.within(0.5, 1.7)));
    const endAmbush = isHeld ? ambush(cluster, machine, textOf(number), hold) : undefined;
    const pinned = new PinnedClient(client.components, machine.address);
    const code = await pinned.put(KEY, Buffer.from(textOf(number)), client.patienceMs).then(
      () => 'OK',
      (thrown: unknown) => DleError.from(thrown).code,
    );
    endAmbush?.();
    cluster.say(`${client.name} at ${machine.id}`, `put ${number}: ${code}`);
    this.#note(number, code === 'DLE_TIMEOUT' || code === 'DLE_CONNECTION_LOST' ? undefined : code);
    await pinned.close();
  }

  /** A node retries a Redis command for as long as it has a leader, so it loses that too. */
  async #set(machine: Machine, isHeld: boolean): Promise<void> {
    const client = this.#client;
    const { cluster } = this.#run;
    const connection = await client.open(machine, [['SELECT', 0]]);
    if (connection === undefined) return;
    const number = ++this.#writes;
    const hold = (): number => {
      const ms = this.#boundMs + 500 + cluster.timeouts(client.dice.within(6, 9));
      deafen(cluster, machine, ms + cluster.timeouts(1));
      return this.#hold(ms);
    };
    const endAmbush = isHeld ? ambush(cluster, machine, textOf(number), hold) : undefined;
    const [reply] =
      (await client.ask(
        connection,
        [['SET', KEY, textOf(number)]],
        undefined,
        client.patienceMs,
      )) ?? [];
    endAmbush?.();
    connection.close();
    this.#note(number, reply === undefined ? undefined : (errorIn(reply) ?? 'OK'));
  }

  #hold(ms: number): number {
    const { coverage, time } = this.#run.cluster;
    coverage.count('forwarded write held back');
    this.#heldUntil = Math.max(this.#heldUntil, time.now + ms);
    return ms;
  }

  #note(number: number, answer: string | undefined): void {
    if (answer === undefined) this.#unanswered.add(number);
    else if (answer.includes('DLE_OUTCOME_UNKNOWN'))
      this.#run.cluster.coverage.count('forwarded write failed');
  }

  /** Whether a follower cannot have read the clock of its leader since one of the two has started. */
  #isNew(machine: Machine): boolean {
    const { cluster } = this.#run;
    const leader = leaderOf(cluster, machine);
    if (leader === undefined || leader === machine) return false;
    return [machine, leader].some(
      ({ life }) => cluster.time.now < (this.#probesHeld.get(life) ?? 0),
    );
  }

  /** Without this, the time from a start to the first answer to a probe is too short to meet. */
  readonly #watchPackets: HoldRule = (packet, from) => {
    const { cluster, isCalm } = this.#run;
    if (!isBetweenNodes(cluster, from)) return 0;
    if (packet.includes('too late')) cluster.coverage.count('forwarded write refused as late');
    if (isCalm || !packet.includes('monotonic')) return 0;
    return Math.max(this.#probeHoldMs(from.life), this.#probeHoldMs(from.peer!.life));
  };

  #probeHoldMs(life: Life): number {
    const { cluster } = this.#run;
    const { dice } = this.#client;
    if (!this.#probesHeld.has(life)) {
      const ms = this.#awaitsStarts ? cluster.timeouts(dice.within(2, 6)) : 0;
      this.#probesHeld.set(life, cluster.time.now + ms);
    }
    return this.#probesHeld.get(life)! - cluster.time.now;
  }
}

function textOf(number: number): string {
  return `${VALUE}${number}.`;
}

function isLeader({ node }: Machine): boolean {
  return node?.internals.consensus?.raft.isLeader === true;
}
