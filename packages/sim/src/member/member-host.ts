import { type DleError, SeededRandom, silentLogger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Dice } from '@dle/common/testing';
import type { MemberStatus, RaftMember, RaftMemberOptions, ReplicatedState } from '@dle/raft';
import { type Runtime, startMember } from '@dle/raft/internal';
import { MemVfs } from '@dle/storage/testing';
import { addressOf, Life, type World } from '@dle/virtual';
import { Device } from '../cluster/device.js';
import type { CommandLedger } from './command-ledger.js';

export const DIRECTORY = '/member';

/** What a host needs of its cluster. */
export interface Surroundings {
  readonly world: World;
  readonly dice: Dice;
  readonly options: Pick<RaftMemberOptions, 'logRetentionBytes'>;
  readonly hosts: readonly MemberHost[];
  readonly ledger: CommandLedger;
  readonly term: number;
  fail(problem: string): void;
  say(host: MemberHost, what: string): void;
  logged(host: MemberHost, isWarning: boolean, fields: object, message: string): void;
  beganSnapshot(host: MemberHost): void;
}

/** How the state machine of a host behaves. A time can be `Infinity`. */
export interface Habits {
  snapshotMs: number;
  /** For how long `snapshot` blocks the event loop. */
  blockMs: number;
  restoreMs: number;
  resumes: boolean;
}

/** A computer that runs a `RaftMember`, whose state is the list of all commands. */
export class MemberHost {
  readonly id: number;
  readonly address: string;
  readonly device: Device;
  readonly habits: Habits = { snapshotMs: 0, blockMs: 0, restoreMs: 0, resumes: false };
  vfs: MemVfs;
  life: Life;
  items: string[] = [];
  /** Whether the state machine holds up the commands for a snapshot. */
  isPaused = false;
  /** Whether the cluster was recovered without this disk. Only then may its member be dismissed. */
  isLeftBehind = false;
  dismissals = 0;
  readonly #cluster: Surroundings;
  #member: RaftMember<number> | undefined;
  #calls = 0;

  constructor(cluster: Surroundings, id: number) {
    const { world, dice } = cluster;
    this.#cluster = cluster;
    this.id = id;
    this.address = `${addressOf(id)}:7001`;
    const plan = { maxMs: dice.pick([0.2, 1, 4]), hangs: 0, maxHangMs: 0 };
    this.device = new Device({ time: world.time, dice, life: () => this.life }, plan);
    this.vfs = this.#newDisk();
    this.life = this.#newLife();
    this.life.end();
  }

  /** Undefined unless a member has started in the present process. */
  get member(): RaftMember<number> | undefined {
    return this.life.gone ? undefined : this.#member;
  }

  /** Undefined while the process cannot answer. */
  get status(): MemberStatus | undefined {
    return this.life.pausedUntil > this.#cluster.world.now ? undefined : this.member?.status();
  }

  /** Starts a process without a member, in place of the present one. */
  boot(): Runtime {
    const cluster = this.#cluster;
    const { network } = cluster.world;
    this.stop();
    this.vfs.plan({});
    this.vfs.restart();
    network.powerOn(this.id);
    const life = this.#newLife();
    this.life = life;
    this.#member = undefined;
    const log = (isWarning: boolean) => (fields: object, message: string) => {
      if (!life.gone) cluster.logged(this, isWarning, fields, message);
    };
    return {
      clock: life.clock,
      random: new SeededRandom(cluster.dice.random.nextUint32()),
      logger: { ...silentLogger, info: log(false), warn: log(true), error: log(true) },
      vfs: this.vfs,
      sockets: network.socketsOf(life, this.id),
    };
  }

  /** Does not settle if the process ends meanwhile. */
  async start(): Promise<void> {
    const cluster = this.#cluster;
    const runtime = this.boot();
    const { life, address } = this;
    const onFailure = ({ code, message }: DleError): undefined => {
      if (code === 'DLE_MEMBER_REMOVED' && this.isLeftBehind) this.dismissals++;
      else if (!life.gone) cluster.fail(`${address} has failed: ${message}`);
    };
    cluster.say(this, 'starts');
    const peers = cluster.hosts.map((host) => host.address);
    const options = { address, peers, directory: DIRECTORY, machine: this.#newState(), onFailure };
    const all = { ...cluster.options, ...options, insecure: true };
    this.#member = await startMember(runtime, all).catch(onFailure);
  }

  /** Kills the process, or cuts the power, of which the other hosts get no notice. */
  stop(how: 'kill' | 'crash' = 'kill'): void {
    const { network } = this.#cluster.world;
    if (!this.life.gone) this.#cluster.say(this, `ends by a ${how}`);
    if (!this.vfs.down) this.vfs[how]();
    this.life.end();
    this.isPaused = false;
    if (this.vfs.end?.kind === 'crash') network.powerOff(this.id);
    else network.processEnded(this.life);
  }

  wipe(how: 'kill' | 'crash' = 'kill'): void {
    this.stop(how);
    this.#cluster.say(this, 'gets an empty disk');
    this.isLeftBehind = false;
    this.vfs = this.#newDisk();
  }

  /** Proposes a new command of at least `bytes`, and tells the ledger the outcome. */
  async propose(bytes: number = 0): Promise<void> {
    const { ledger } = this.#cluster;
    const command = `${this.id}.${++this.#calls}`;
    try {
      const count = await this.member!.propose(command.padEnd(bytes));
      ledger.acknowledge(command, count, this.#cluster.term);
    } catch (thrown) {
      if ((thrown as DleError).effect === 'none') ledger.refuse(command);
      throw thrown;
    }
  }

  /** Reads, and checks that the read is linearizable. */
  async read(): Promise<void> {
    const { ledger } = this.#cluster;
    const { visible } = ledger;
    await this.member!.read();
    const { length } = this.items;
    if (length < visible)
      this.#cluster.fail(`${this.address} reads ${length} of ${visible} commands`);
    ledger.visible = Math.max(ledger.visible, length);
  }

  #newState(): ReplicatedState<number> {
    const cluster = this.#cluster;
    const { life, habits } = this;
    const wait = (ms: number): Promise<void> =>
      Number.isFinite(ms) ? sleep(life.clock, ms) : new Promise(() => {});
    this.items = [];
    return {
      apply: (bytes, index) => {
        const command = bytes.toString('latin1', 0, 20).trimEnd();
        // The ledger has forgotten the commands that the recovery has lost.
        if (!this.isLeftBehind) cluster.ledger.applied(command, this.items.length, index);
        this.isPaused = false;
        return this.items.push(command);
      },
      snapshot: async (context) => {
        // Without `resume`, the list is read last, so a command that is applied meanwhile shows.
        const items = habits.resumes ? [...this.items] : this.items;
        if (habits.resumes) context?.resume();
        this.isPaused = !habits.resumes;
        cluster.beganSnapshot(this);
        life.block(habits.blockMs);
        await wait(habits.snapshotMs);
        this.isPaused = false;
        return JSON.stringify(items);
      },
      restore: async (bytes) => {
        await wait(habits.restoreMs);
        this.items = JSON.parse(bytes.toString());
        if (this.isLeftBehind) return;
        for (const [at, command] of this.items.entries()) cluster.ledger.applied(command, at);
      },
    };
  }

  #newDisk(): MemVfs {
    const random = new SeededRandom(this.#cluster.dice.random.nextUint32());
    return new MemVfs({ random, clock: this.device.clock });
  }

  #newLife(): Life {
    const { world, dice } = this.#cluster;
    const clock = { rate: dice.within(0.98, 1.02), startMs: dice.below(1_000_000) };
    return new Life(world.time, { number: this.id, ...clock, isDown: () => this.vfs.down });
  }
}
