import { Client } from '@dle/client';
import { type Clock, type DleErrorCode, isDleError, silentLogger } from '@dle/common';
import { Dice } from '@dle/common/testing';
import type { SimEvent } from '../checks/coverage.js';
import { coreOf, settledConfiguration } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { Change, OperatorPlan } from '../plan.js';
import { EXPECTED_CODES } from './call-log.js';

const TIMEOUT_MS = 3_000;
/** Longest pause between the last changes in milliseconds. */
const MOST_REST_MS = 100;
/** Additional errors that a change may get. */
const REFUSALS: readonly DleErrorCode[] = ['DLE_CHANGE_REFUSED', 'DLE_TRANSFER_FAILED'];

const DONE: Readonly<Record<Change, SimEvent>> = {
  transfer: 'leadership transferred',
  add: 'member added',
  promote: 'member promoted',
  remove: 'member removed',
  replace: 'member replaced',
};

/** The answer to a membership change or a transfer. */
interface Answer {
  readonly index?: number;
  /** The requested leader, if any, and the actual one. */
  readonly target?: number | undefined;
  readonly node?: number;
}

/** Transfers leadership and changes the members from time to time. */
export class Operator {
  readonly problems: string[] = [];
  readonly #cluster: SimCluster;
  readonly #plan: OperatorPlan;
  readonly #dice: Dice;
  readonly #client: Client;
  /** Machines that were refused because they had been members before. */
  readonly #refused = new Set<Machine>();
  readonly #retired = new Set<number>();
  /** Ids of the nodes that have led since the last request. */
  #led: Set<number> = new Set();
  #changesLeft = Number.POSITIVE_INFINITY;
  #isSure = true;
  #isChanging = false;
  #isHeld = false;
  #working = true;
  #wake: () => void = () => {};

  constructor(cluster: SimCluster, plan: OperatorPlan, host: number) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#dice = new Dice(cluster.dice.random.nextUint32(), 0);
    const life = cluster.makeLife();
    const { clock } = life;
    const { random } = this.#dice;
    const sockets = cluster.network.socketsOf(life, host);
    const endpoints = cluster.machines.map(({ address }) => address);
    this.#client = new Client({ clock, random, logger: silentLogger, sockets }, { endpoints });
    cluster.onLeader(({ id: leader }) => {
      this.#led.add(leader);
      // The next change may reach the leader before it has committed anything.
      if (this.#dice.chance(0.3)) this.#wake();
    });
    void this.#work(clock);
  }

  /** Ids of the members that were removed for certain. */
  get retired(): ReadonlySet<number> {
    return this.#retired;
  }

  get isWorking(): boolean {
    return this.#working;
  }

  /** Whether no earlier change can still take effect. */
  get isSure(): boolean {
    return this.#isSure;
  }

  /** Whether a change is running. */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  /** Stops new changes, except for the replacement of members that have lost their disk. */
  hold(): void {
    this.#isHeld = true;
  }

  goOn(): void {
    this.#isHeld = false;
  }

  /** Skips the pause before the next change. */
  skipPause(): void {
    this.#wake();
  }

  /** Ends after `changes` more changes without pauses. */
  finish(changes: number): void {
    this.#changesLeft = changes;
    this.#wake();
  }

  async #work(clock: Clock): Promise<void> {
    const { changes, msBetweenChanges } = this.#plan;
    const { wiped } = this.#cluster;
    while (this.#changesLeft > 0 || wiped.size > 0) {
      const isFinishing = this.#changesLeft < Number.POSITIVE_INFINITY;
      const most = isFinishing || wiped.size > 0 ? MOST_REST_MS : 2 * msBetweenChanges;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        clock.setTimer(resolve, this.#dice.between(1, most));
      });
      const [lost] = wiped;
      if (lost !== undefined) await this.#replaceLost(lost);
      else if (this.#isHeld) continue;
      else if (this.#changesLeft-- > 0) await this.#change(this.#dice.pick(changes));
    }
    await this.#client.close();
    this.#working = false;
  }

  /** Replaces a member without its disk before any other change. */
  async #replaceLost(lost: Machine): Promise<void> {
    const configuration = settledConfiguration(this.#cluster);
    if (configuration === undefined) return;
    const { voters, learners = [] } = configuration;
    const ids = [...voters, ...learners];
    if (!ids.includes(lost.id)) {
      this.#isSure = true;
      this.#cluster.replaced(lost);
      return;
    }
    const spare = this.#cluster.machines.find(
      (machine) =>
        machine.isRunning &&
        !ids.includes(machine.id) &&
        !this.#cluster.removed.has(machine) &&
        !this.#refused.has(machine),
    );
    await this.#try(spare === undefined ? 'remove' : 'replace', lost, spare ?? lost);
  }

  async #change(wanted: Change): Promise<void> {
    const { damaged } = this.#cluster;
    const { voters = [], learners = [] } = settledConfiguration(this.#cluster) ?? {};
    const lacksLearner = (wanted === 'promote' || wanted === 'replace') && learners.length === 0;
    const change = lacksLearner && this.#dice.chance(0.8) ? 'add' : wanted;
    // With two members left, a damaged one could not be repaired, because the others must be a
    // majority.
    if (change === 'remove' && damaged.size > 0) return;
    const one = this.#pickFrom((id) => voters.includes(id));
    const spare = this.#pickFrom((id) =>
      change === 'add' ? !voters.includes(id) && !learners.includes(id) : learners.includes(id),
    );
    if (change === 'replace' && spare === one) return;
    await this.#try(change, one, spare);
  }

  /** Returns a machine for which a change makes sense, but sometimes any one. */
  #pickFrom(isSuitable: (id: number) => boolean): Machine {
    const { machines, removed } = this.#cluster;
    const suitable = machines.filter(
      (machine) => isSuitable(machine.id) && !removed.has(machine) && !this.#refused.has(machine),
    );
    return this.#dice.pick(suitable.length > 0 && this.#dice.chance(0.8) ? suitable : machines);
  }

  async #try(change: Change, one: Machine, spare: Machine): Promise<void> {
    const { coverage } = this.#cluster;
    const what = describe(change, one.id, spare.id);
    const wasSure = this.#isSure;
    // A transfer does not change the members.
    this.#isSure &&= change === 'transfer';
    this.#isChanging = true;
    try {
      const answer = await this.#ask(change, one.id, spare);
      const problem = wasSure ? this.#problemOf(change, one.id, spare.id, answer) : undefined;
      if (problem !== undefined) this.problems.push(`${what} was answered, but ${problem}`);
      this.#isSure ||= change !== 'transfer';
      if (change === 'remove' || change === 'replace') this.#retired.add(one.id);
      coverage.count(DONE[change]);
      this.#cluster.say('operator', `${what}: done`);
    } catch (thrown) {
      if (!isDleError(thrown, ...EXPECTED_CODES, ...REFUSALS)) {
        this.problems.push(`the operator got: ${thrown}`);
      }
      const refused = isDleError(thrown, ...REFUSALS);
      this.#isSure ||= refused && thrown.effect === 'none';
      if (refused && thrown.details?.reason === 'retired') this.#refused.add(spare);
      coverage.count(refused ? 'change or transfer refused' : 'change or transfer not answered');
      this.#cluster.say('operator', `${what}: ${thrown}`);
    } finally {
      this.#isChanging = false;
    }
  }

  #problemOf(change: Change, one: number, spare: number, answer: Answer): string | undefined {
    if (change !== 'transfer') {
      return changeProblem(this.#cluster, { change, one, spare, index: answer.index ?? 0 });
    }
    const { node = 0, target = node } = answer;
    if (node === target && this.#led.has(node)) return undefined;
    return `the answer names node ${node} as leader`;
  }

  async #ask(change: Change, id: number, spare: Machine): Promise<Answer> {
    const options = { timeoutMs: TIMEOUT_MS };
    // An old leader may not know of its successor yet and still claim to lead.
    const leading = this.#cluster.machines.filter((each) => coreOf(each)?.role === 'leader');
    this.#led = new Set(leading.map((each) => each.id));
    switch (change) {
      case 'transfer': {
        const target = this.#dice.chance(0.5) ? id : undefined;
        return { target, ...(await this.#client.transferLeadership(target, options)) };
      }
      case 'add':
        return this.#client.addMember(spare.id, spare.address, options);
      case 'promote':
        return this.#client.promoteMember(spare.id, options);
      case 'remove':
        return this.#client.removeMember(id, options);
      case 'replace':
        return this.#client.replaceMember(id, spare.id, spare.address, options);
    }
  }
}

function describe(change: Change, one: number, spare: number): string {
  if (change === 'replace') return `replace ${one} by ${spare}`;
  return `${change} ${change === 'add' || change === 'promote' ? spare : one}`;
}

interface AnsweredChange {
  readonly change: Exclude<Change, 'transfer'>;
  /** Ids of the removed member, and of the added or promoted one. */
  readonly one: number;
  readonly spare: number;
  /** Log index of the configuration with which the change ended. */
  readonly index: number;
}

/**
 * Checks the answer to the last membership change, if no other change can be running. The node that
 * has committed the most must have the requested members. Other nodes may still hold a change of an
 * earlier leader that was never committed. Returns the problem, or undefined if there is none or no
 * running node has committed up to the index of the answer.
 */
function changeProblem(
  { machines }: SimCluster,
  { change, one, spare, index }: AnsweredChange,
): string | undefined {
  const [core] = machines
    .flatMap((machine) => coreOf(machine) ?? [])
    .filter(({ commit }) => commit >= index)
    .sort((a, b) => b.commit - a.commit);
  const present = core?.configuration;
  if (present === undefined) return undefined;
  if (present.index !== index)
    return `the answer says that it ended at ${index}, but it ended at ${present.index}`;
  const { voters, outgoing, learners = [] } = present.configuration;
  const members = [...voters, ...learners];
  const isDone = {
    add: members.includes(spare),
    promote: voters.includes(spare),
    remove: !members.includes(one),
    replace: members.includes(spare) && !members.includes(one),
  }[change];
  if (isDone && outgoing === undefined) return undefined;
  return `the configuration has voters ${voters.join()}, leaving ${outgoing?.join()}, learners ${learners.join()}`;
}
