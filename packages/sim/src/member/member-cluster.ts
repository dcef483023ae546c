import type { Dice } from '@dle/common/testing';
import type { World } from '@dle/virtual';
import { RunHistory } from '../checks/run-history.js';
import { CommandLedger } from './command-ledger.js';
import { MemberHost, type Surroundings } from './member-host.js';

type Options = Surroundings['options'];

export interface MemberClusterComponents {
  readonly world: World;
  readonly dice: Dice;
  readonly trace?: ((line: string) => void) | undefined;
}

/** Hosts with a `RaftMember` each, and what they have done. */
export class MemberCluster implements Surroundings {
  readonly world: World;
  readonly dice: Dice;
  readonly options: Options;
  readonly hosts: readonly MemberHost[];
  readonly history: RunHistory;
  readonly ledger: CommandLedger = new CommandLedger((problem) => this.fail(problem));
  readonly warnings: string[] = [];
  /** The newest term in which a member has led. */
  term = 0;
  /** The largest number of members that were paused for their snapshots at one time. */
  mostPaused = 0;
  installs = 0;
  readonly #failure = Promise.withResolvers<never>();

  constructor({ world, dice, trace }: MemberClusterComponents, size: number, options: Options) {
    this.world = world;
    this.dice = dice;
    this.options = options;
    this.history = new RunHistory(trace);
    this.hosts = Array.from({ length: size }, (_, at) => new MemberHost(this, at + 1));
  }

  get leader(): MemberHost | undefined {
    return this.hosts.find(({ member }) => member?.isLeader);
  }

  /** Whether each member says that all vote and have caught up, and that a minority may fail. */
  get isHealthy(): boolean {
    const { length } = this.hosts;
    return this.hosts.every(
      ({ status }) =>
        status?.spareVoters === Math.floor((length - 1) / 2) &&
        status.members.filter(({ isVoter, isCaughtUp }) => isVoter && isCaughtUp).length === length,
    );
  }

  /** Starts the members and runs `script`. Rejects as soon as a check fails. */
  run<Result>(script: () => Promise<Result>): Promise<Result> {
    return this.world.run(() => {
      for (const host of this.hosts) void host.start();
      return Promise.race([this.#failure.promise, script()]);
    });
  }

  fail(problem: string): void {
    this.#failure.reject(new Error(problem));
  }

  /** Looks every 20 ms, which costs much less than to look after each event. */
  async until(what: string, isSo: () => unknown, timeoutMs?: number): Promise<void> {
    await this.world.until(what, async () => Boolean(await isSo()), timeoutMs);
  }

  healthy(): Promise<void> {
    return this.until('a healthy cluster', () => this.isHealthy, 120_000);
  }

  isolate({ id }: MemberHost): void {
    this.world.network.links.split(
      [id],
      this.hosts.map((host) => host.id),
    );
  }

  say({ address }: MemberHost, what: string): void {
    this.history.say(this.world.now, address, what);
  }

  logged(host: MemberHost, isWarning: boolean, fields: object, message: string): void {
    const { role, term = 0 } = fields as { role?: string; term?: number };
    this.say(host, message);
    if (isWarning) this.warnings.push(message);
    if (role === 'leader') this.term = Math.max(this.term, term);
    if (message.startsWith('installed a snapshot')) this.installs++;
  }

  beganSnapshot(host: MemberHost): void {
    this.say(host, 'begins a snapshot');
    this.mostPaused = Math.max(this.mostPaused, this.hosts.filter((one) => one.isPaused).length);
  }
}
