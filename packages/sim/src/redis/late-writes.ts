import { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { PinnedClient } from '@dle/server/test-support';
import type { HoldRule } from '@dle/virtual';
import { OF_REDIS } from '../checks/system-records.js';
import type { Machine } from '../cluster/machine.js';
import { ambush, deafen, holdFor, strand } from '../faults/held-packets.js';
import type { RedisRun } from './caller.js';
import { errorIn } from './connection.js';
import { leaderOf, Resident } from './resident.js';

const KEY = `${OF_REDIS}late`;
const VALUE = 'late.';
/** A node has started and heard of its leader well within this time. */
const FIRST_PROBE_MS = 400;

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
  #writes = 0;
  /** When the last write that is held back arrives. */
  #heldUntil = 0;

  constructor(run: RedisRun) {
    this.#run = run;
    this.#client = new Resident(run, 'forwarder');
    this.#boundMs = Math.max(1_000, run.cluster.timeouts(2));
    run.cluster.network.holdRules.add(this.#countRefusals);
  }

  async work(): Promise<void> {
    const client = this.#client;
    while (!this.#run.isCalm) {
      const machine = await client.pickNode((one) => !isLeader(one));
      const isHeld = !isLeader(machine) && !this.#run.isCalm;
      if (client.dice.chance(0.25)) await this.#set(machine, isHeld);
      else await this.#put(machine, isHeld);
      if (isHeld) await this.#writeAtLeader();
      await client.rest();
    }
  }

  async audit(): Promise<void> {
    const client = this.#client;
    const { time, network, invariants } = this.#run.cluster;
    await this.#writeAfterStart();
    await client.sleep(this.#heldUntil - time.now);
    await client.insist(['GET', KEY]);
    client.close();
    network.holdRules.delete(this.#countRefusals);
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

  /**
   * Restarts a follower, and writes at it until it forwards. The answers to its first probes are
   * held back, because the time until they arrive would be too short to meet.
   */
  async #writeAfterStart(): Promise<void> {
    const client = this.#client;
    const { cluster } = this.#run;
    const machine = await client.pickNode((one) => !isLeader(one));
    if (isLeader(machine)) return;
    machine.kill();
    cluster.startLater(machine);
    const isProbe = (packet: Buffer): boolean =>
      packet.includes('monotonic') && !packet.includes('instance');
    holdFor(
      cluster,
      FIRST_PROBE_MS,
      (from, packet) => from.remoteHost === machine.id && isProbe(packet),
    );
    const [heldUntil, since] = [this.#heldUntil, cluster.time.now];
    while (this.#heldUntil === heldUntil && cluster.time.now - since < 2 * FIRST_PROBE_MS) {
      await client.sleep(FIRST_PROBE_MS / 5);
      if (leaderOf(cluster, machine) === undefined) continue;
      if (cluster.time.now - since < FIRST_PROBE_MS)
        cluster.coverage.count('write at a follower just after a start');
      await this.#put(machine, true);
    }
    await this.#writeAtLeader();
  }

  /** The worst moment for the next write is right after a failure. */
  async #writeAtLeader(): Promise<void> {
    await this.#put(await this.#client.pickNode(isLeader), false);
  }

  /** The node loses the connection on which it has forwarded the put. */
  async #put(machine: Machine, isHeld: boolean): Promise<void> {
    const client = this.#client;
    const { cluster } = this.#run;
    const number = ++this.#writes;
    const hold: Parameters<typeof ambush>[3] = (socket) =>
      strand(cluster, socket, this.#hold(this.#boundMs * client.dice.within(0.8, 1.5)));
    const endAmbush = isHeld ? ambush(cluster, machine, textOf(number), hold) : undefined;
    const timeoutMs = cluster.timeouts(3) + (isHeld ? 2 * this.#boundMs : 0);
    const pinned = new PinnedClient(client.components, machine.address);
    const code = await pinned.put(KEY, Buffer.from(textOf(number)), timeoutMs).then(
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

  readonly #countRefusals: HoldRule = (packet) => {
    if (packet.includes('too late'))
      this.#run.cluster.coverage.count('forwarded write refused as late');
    return 0;
  };
}

function textOf(number: number): string {
  return `${VALUE}${number}.`;
}

function isLeader({ node }: Machine): boolean {
  return node?.internals.consensus?.raft.isLeader === true;
}
