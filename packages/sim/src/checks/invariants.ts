import { isDleError } from '@dle/common';
import type { IndexedConfiguration } from '@dle/raft';
import { InvariantViolation } from '@dle/raft/testing';
import type { DleNode } from '@dle/server';
import type { Life } from '@dle/virtual';
import type { Machine } from '../cluster/machine.js';
import type { Coverage } from './coverage.js';
import { Ledger } from './ledger.js';
import { LogMatching, type LogMatchingView } from './log-matching.js';
import { type Cluster, MemberInvariants } from './member-invariants.js';
import { StateHash, type Store } from './state.js';

type Inside = DleNode['internals'];
type Log = Store['log'];
type Core = NonNullable<Inside['consensus']>['raft']['core'];

/** Extra time for a leader whose disk hangs, until its own timer fires. */
const DISK_GRACE_MS = 1_000;
/** A process without events for this time was paused, and could notice nothing. */
const SLEPT_MS = 300;
/** Largest difference between a clock of a node and real time. */
const MOST_CLOCK_ERROR = 1.25;

interface Ballot {
  readonly term: number;
  readonly vote: number;
}

/** What was observed of a node. It must not be taken back. */
interface Known {
  readonly life: Life;
  /** The log to which the observations belong. */
  readonly log: Log;
  readonly view: LogMatchingView;
  readonly state: StateHash;
  term: number;
  vote: number;
  commit: number;
  applied: number;
  purged: number;
  floor: number;
  lastIndex: number;
  lastTerm: number;
  /** The log was flushed up to this entry, with this term. */
  durableIndex: number;
  durableTerm: number;
  leads: boolean;
  lostData: boolean;
  configuration: IndexedConfiguration | undefined;
  /** Whether the process has ended during an event, so that its last steps were not observed. */
  wasInterrupted: boolean;
  /** Whether the whole log is flushed. */
  durable: boolean;
  /** The flushed term and vote. */
  kept: Ballot;
  /**
   * Term and vote at the last observation, if everything was flushed. The observation may have been
   * during a crash.
   */
  seen: Ballot | undefined;
  flushed: number;
  lookedAt: number;
  /** Since when there is unflushed data without a finished flush. */
  busySince: number;
}

export interface InvariantsComponents {
  readonly coverage: Coverage;
  /** Called when a node becomes leader. */
  readonly elected: (machine: Machine) => void;
  /** Whether the data of a node was damaged and is not repaired for certain. */
  readonly isDamaged: (machine: Machine) => boolean;
  /** Whether its disk may have failed or been full since the process started. */
  readonly mayHaveDiskErrors: (machine: Machine) => boolean;
  /** Returns the time of the simulation in milliseconds. */
  readonly now: () => number;
}

export interface InvariantsOptions {
  /** Longest flush of a leader, by its own clock. */
  readonly diskTimeoutMs: number;
}

/**
 * Checks after each event that the nodes keep the promises of Raft. It uses only what is visible
 * outside of the core:
 *
 * - Election safety: one leader and one vote in each term, also after crashes.
 * - Log matching: two entries with equal index and term are equal, and so are all entries before
 *   them.
 * - Leader completeness: a new leader has everything committed in earlier terms.
 * - State machine safety: the state at an index is equal on all nodes, byte for byte.
 * - A committed entry never changes on any node.
 * - purged <= snapshot <= applied <= committed <= last. None except for the last one ever
 *   decreases, and neither does the term.
 * - Flushed data is still there after a restart.
 * - A leader has a disk that works.
 *
 * `MemberInvariants` checks the members and the majorities.
 */
export class Invariants {
  readonly ledger: Ledger = new Ledger();
  readonly #components: InvariantsComponents;
  readonly #options: InvariantsOptions;
  readonly #known = new Map<Machine, Known>();
  readonly #leaders = new Map<number, string>();
  /** Terms of the committed entries, by index, and the terms in which they were committed. */
  readonly #committed: number[] = [0];
  readonly #committedIn: number[] = [0];
  readonly #matching: LogMatching;
  readonly #members: MemberInvariants;
  readonly #states = new Map<number, { readonly hash: number; readonly name: string }>();
  /** The last flushed frame of nodes that are not in a cluster yet. */
  readonly #forming = new Map<Life, number>();
  #lastTermLed = 0;

  constructor(components: InvariantsComponents, options: InvariantsOptions) {
    this.#components = components;
    this.#options = options;
    this.#matching = new LogMatching(components.now);
    this.#members = new MemberInvariants(this.#cluster);
  }

  /** The highest commit index of any node. */
  get commit(): number {
    return this.#committed.length - 1;
  }

  /** Takes the applied entries of a prepared store as committed, before they are purged. */
  adopt(store: Store): void {
    const { appliedIndex, log } = store;
    this.#noteCommit('a prepared store', store, 0, appliedIndex, log.termAt(appliedIndex));
    this.ledger.follow(store, appliedIndex, this.#components.now);
  }

  /** Forgets a machine with a new, empty disk. */
  forget(machine: Machine): void {
    this.#known.delete(machine);
  }

  /** The process of `machine` was interrupted. */
  interrupted(machine: Machine): void {
    const known = this.#known.get(machine);
    if (known === undefined) return;
    known.durable = false;
    known.seen = undefined;
    known.wasInterrupted = true;
  }

  /** Checks a node after an event. */
  check(machine: Machine): void {
    const inside = machine.node?.internals;
    const core = inside?.consensus?.raft.core;
    const { store } = machine;
    if (inside === undefined || store === undefined) return;
    if (core === undefined) {
      this.#checkFirstStart(machine, store.log);
      return;
    }
    const { name } = machine;
    const { term, vote, commit, role } = core;
    const known = this.#knownOf(machine, store.log, term, vote, core.lostData);
    const { appliedIndex: applied, log } = store;
    const { lastIndex } = log;
    const purged = log.firstIndex - 1;
    check(term >= known.term, () => `${name}: term ${term} after ${known.term}`);
    if (term === known.term && known.vote !== 0) {
      check(
        vote === known.vote,
        () => `${name} votes for ${vote} after ${known.vote} in term ${term}`,
      );
    }
    check(commit >= known.commit, () => `${name}: commit ${commit} after ${known.commit}`);
    check(applied >= known.applied, () => `${name}: applied ${applied} after ${known.applied}`);
    check(purged >= known.purged, () => `${name}: purged ${purged} after ${known.purged}`);
    const snapshot = store.floor.index;
    check(purged <= snapshot, () => `${name} has purged ${purged}, and a snapshot of ${snapshot}`);
    check(snapshot <= applied, () => `${name}: snapshot of ${snapshot}, and applied ${applied}`);
    check(applied <= commit, () => `${name} has applied ${applied}, and committed ${commit}`);
    check(commit <= lastIndex, () => `${name} has committed ${commit}, and holds ${lastIndex}`);
    if (snapshot > known.floor) checkFloor(name, snapshot, core);
    this.#notice(machine, known, core.lostData, purged);
    if (lastIndex < known.lastIndex) this.#components.coverage.count('entries replaced');
    check(known.view.look(log), () => `${name}: ${this.#matching.problem}`);
    const leads = role === 'leader';
    if (leads && (!known.leads || term > known.term)) this.#checkLeader(machine, term, store);
    const committedBefore = this.commit;
    if (commit > known.commit) {
      this.#noteCommit(name, store, known.commit, commit, term);
      const writtenAt = (index: number) => this.#matching.writtenAt(index, log.termAt(index));
      this.#readable(machine, () => this.ledger.follow(store, commit, writtenAt));
    }
    const stopped = inside.consensus?.raft.stopped;
    if (commit > committedBefore) this.#checkSteps(name, log, committedBefore, commit);
    for (const index of stopped === undefined ? [snapshot, applied, commit] : [snapshot, commit]) {
      check(!this.ledger.isWithinStep(index), () => `${name} rests at ${index}, within a step`);
    }
    if (applied > known.applied) {
      this.#components.coverage.count('entries applied', applied - known.applied);
      // A node that has failed during `apply` has an incomplete state, and does not serve it.
      if (stopped === undefined) this.#compare(machine, store, known.state);
    }
    const floor = snapshot;
    Object.assign(known, { term, vote, commit, applied, purged, floor, lastIndex, leads });
    known.lastTerm = log.termAt(lastIndex);
    known.durableIndex = core.durableIndex;
    known.durableTerm = log.termAt(Math.max(purged, core.durableIndex));
    const node = { name, core, log, before: known.configuration };
    this.#members.check(node);
    if (leads && commit > committedBefore) this.#members.committed(node, committedBefore);
    known.configuration = core.configuration;
    this.#updateDurable(known, log, stopped !== undefined && stopped.code !== 'DLE_CLOSED');
    // A closed node does not lead, but waits for its disk.
    if (leads && stopped === undefined) this.#checkDisk(name, known, core);
  }

  /**
   * A node must not forget its cluster in a crash after it has told others about it. So the first
   * event after the flush must find it in a cluster.
   */
  #checkFirstStart({ life, name, node }: Machine, log: Log): void {
    const flushed = this.#forming.get(life);
    const isNew = log.lastIndex === 0 && log.localState('cluster') === undefined;
    if (flushed === undefined && !isNew) return;
    if (node!.internals.cluster === undefined) this.#forming.set(life, log.flushed);
    else if (this.#forming.delete(life)) {
      check(log.flushed > flushed!, () => `${name} is in a cluster, but this is not flushed`);
    }
  }

  #notice(machine: Machine, known: Known, lostData: boolean, purged: number): void {
    const { coverage, isDamaged } = this.#components;
    if (lostData && !known.lostData) {
      // On a full disk, a node deletes data that the other members have, to make space for a
      // snapshot.
      const isDiskFull = this.#components.mayHaveDiskErrors(machine);
      check(
        isDamaged(machine) || isDiskFull,
        () => `${machine.name} has lost data without any damage`,
      );
      coverage.count(isDamaged(machine) ? 'restarted without its data' : 'replaced by a snapshot');
    }
    if (!lostData && known.lostData) coverage.count('data repaired');
    known.lostData = lostData;
    if (purged > known.purged) {
      coverage.count(purged > known.applied ? 'snapshot installed' : 'log purged');
    }
  }

  #knownOf(machine: Machine, log: Log, term: number, vote: number, lostData: boolean): Known {
    const known = this.#known.get(machine);
    if (known?.life === machine.life && known.log === log) return known;
    const now = this.#components.now();
    const fresh: Known = {
      life: machine.life,
      log,
      view: this.#matching.view(),
      state: new StateHash(),
      term: 0,
      vote: 0,
      commit: 0,
      applied: 0,
      purged: 0,
      floor: 0,
      lastIndex: 0,
      lastTerm: 0,
      durableIndex: 0,
      durableTerm: 0,
      leads: false,
      lostData: false,
      durable: false,
      flushed: 0,
      configuration: undefined,
      wasInterrupted: false,
      kept: known?.kept ?? { term: 0, vote: 0 },
      seen: undefined,
      lookedAt: now,
      busySince: now,
    };
    const isSameLife = known?.life === machine.life;
    // After an error of the disk, a node opens its data again, like a new process.
    const isReopened =
      known?.log.failure !== undefined ||
      (this.#components.mayHaveDiskErrors(machine) && log.firstIndex - 1 <= (known?.commit ?? 0));
    if (known !== undefined && isSameLife && !lostData && !isReopened) {
      // A snapshot has replaced the store, which takes nothing back.
      const { applied, purged, commit } = known;
      Object.assign(fresh, { applied, purged, commit, term: known.term, vote: known.vote });
    } else if (known !== undefined && !lostData) {
      if (known.durable) checkKept(machine.name, known, log, { term, vote });
      if (!isSameLife) checkPrefix(machine.name, known, log);
    }
    const { kept } = fresh;
    check(
      term > kept.term || (term === kept.term && (kept.vote === 0 || vote === kept.vote)),
      () => `${machine.name} finds term ${term}, vote ${vote}, and had ${kept.term}, ${kept.vote}`,
    );
    this.#known.set(machine, fresh);
    return fresh;
  }

  #updateDurable(known: Known, log: Log, hasFailed: boolean): void {
    const now = this.#components.now();
    const { accepted, flushed } = log;
    const slept = now - known.lookedAt;
    known.lookedAt = now;
    const isFlushed = accepted === flushed && log.failure === undefined;
    // A failed write promises nothing.
    known.durable = isFlushed && !hasFailed;
    if (known.durable && known.seen !== undefined) known.kept = known.seen;
    known.seen = known.durable ? { term: known.term, vote: known.vote } : undefined;
    if (isFlushed || flushed > known.flushed) known.busySince = now;
    else if (slept > SLEPT_MS) known.busySince += slept;
    known.flushed = flushed;
  }

  #checkDisk(name: string, known: Known, core: Core): void {
    const busyMs = known.lookedAt - known.busySince;
    if (busyMs <= MOST_CLOCK_ERROR * this.#options.diskTimeoutMs + DISK_GRACE_MS) return;
    const { durableIndex } = core;
    const { lastIndex } = known;
    check(durableIndex === lastIndex, () => `${name} leads, its disk busy for ${busyMs} ms`);
    // Raft waits for none of the data that is being flushed.
    known.busySince = known.lookedAt;
  }

  /** The pieces of a step are of one term. Another leader cannot finish it. */
  #checkSteps(name: string, log: Store['log'], from: number, commit: number): void {
    for (let index = Math.max(from, log.firstIndex); index < commit; index++) {
      if (!this.ledger.isWithinStep(index)) continue;
      const isWhole = log.termAt(index + 1) === log.termAt(index);
      check(isWhole, () => `${name} has committed the unfinished step that ends at ${index}`);
      if (this.ledger.isWithinStep(index + 1)) continue;
      this.#components.coverage.count('redis: step in pieces committed');
    }
  }

  #checkLeader(machine: Machine, term: number, store: Store): void {
    const { name, life } = machine;
    this.#components.elected(machine);
    const leader = `${name} in its life ${life.number}`;
    const other = this.#leaders.get(term) ?? leader;
    check(other === leader, () => `${other} and ${leader} both lead term ${term}`);
    this.#leaders.set(term, leader);
    const { raft, coordinator } = machine.node!.internals.consensus!;
    this.#members.elected({ name, core: raft.core });
    const wasDown = coordinator.clock.reading === undefined;
    this.ledger.elections.push({ index: raft.core.lastIndex, wasDown });
    this.#components.coverage.count('leader elected');
    if (term > this.#lastTermLed) {
      if (this.#lastTermLed > 0) this.#components.coverage.count('leader replaced');
      this.#lastTermLed = term;
    }
    const others = [...this.#known.entries()].filter(
      ([other, { leads }]) => leads && other !== machine && other.isRunning,
    );
    if (others.length > 0) this.#components.coverage.count('several leaders at once');
    // A leader of an older term may learn late that it was elected, and lacks later entries.
    const last = this.#committedIn.findLastIndex((earlier) => earlier < term);
    if (last <= 0 || last < store.log.firstIndex) return;
    check(
      last <= store.log.lastIndex && store.log.termAt(last) === this.#committed[last],
      () => `${name} leads term ${term} without entry ${last}, which is committed`,
    );
  }

  get #cluster(): Cluster {
    const known = (id: number): Known | undefined => {
      for (const [machine, one] of this.#known) {
        const isSure = !one.wasInterrupted && !one.lostData && !this.#components.isDamaged(machine);
        if (machine.id === id) return isSure ? one : undefined;
      }
      return undefined;
    };
    return {
      isCommitted: (index, term) => this.#committed[index] === term,
      hasEntry: (id, index, term) => {
        const disk = known(id);
        if (disk === undefined || index <= disk.purged) return true;
        return index <= disk.durableIndex && disk.view.has(index, term);
      },
      hasVote: (id, candidate, term) => {
        const disk = id === candidate ? undefined : known(id);
        // Nothing is known of votes in earlier terms.
        if (disk === undefined || disk.term > term) return true;
        return disk.term === term && disk.vote === candidate;
      },
    };
  }

  #noteCommit(name: string, { log }: Store, from: number, to: number, term: number): void {
    for (let index = Math.max(from + 1, log.firstIndex); index <= to; index++) {
      const entryTerm = log.termAt(index);
      const other = this.#committed[index];
      if (other === undefined) {
        this.#committed[index] = entryTerm;
        this.#committedIn[index] = term;
      } else {
        const which = `${index}@${entryTerm}, elsewhere ${index}@${other}`;
        check(other === entryTerm, () => `${name} commits ${which}`);
      }
    }
  }

  /** Compares the whole state of a node, read again from its store, with that of the others. */
  compare(machine: Machine, store: Store): void {
    this.#compare(machine, store, new StateHash());
  }

  #compare(machine: Machine, store: Store, state: StateHash): void {
    const { name } = machine;
    const hash = this.#readable(machine, () => state.of(store));
    if (hash === undefined) return;
    const index = store.appliedIndex;
    const other = this.#states.get(index);
    if (other === undefined) this.#states.set(index, { hash, name });
    else {
      check(
        other.hash === hash,
        () => `${name} and ${other.name} differ in their state at ${index}`,
      );
      this.#components.coverage.count('states compared');
    }
  }

  /** Returns the result of `read`, or undefined if the data is expected to be unreadable. */
  #readable<Found>(machine: Machine, read: () => Found): Found | undefined {
    try {
      return machine.vfs.undisturbed(read);
    } catch (thrown) {
      if (!this.#components.isDamaged(machine) || !isDleError(thrown, 'DLE_CORRUPT', 'DLE_IO'))
        throw thrown;
      this.#components.coverage.count('damage found by a read');
      return undefined;
    }
  }
}

/**
 * Checks that the floor is below the flushed end of the log. A log that ends below its floor cannot
 * be opened.
 *
 * The store flushes the log before it writes a manifest, for callers that apply entries before they
 * are durable. Raft never does that. So no run fails if the store skips that flush: the manifest
 * could then name replaced entries too early, but these are not committed, and a leader sends them
 * again if it still has them.
 */
function checkFloor(name: string, floor: number, core: Core): void {
  const { durableIndex } = core;
  check(floor <= durableIndex, () => `${name}: floor ${floor}, and durable up to ${durableIndex}`);
}

/** A restarted process must find everything that was flushed. It may also find later entries. */
function checkPrefix(name: string, { durableIndex, durableTerm }: Known, log: Log): void {
  if (log.firstIndex - 1 > durableIndex) return;
  const holds = log.lastIndex >= durableIndex && log.termAt(durableIndex) === durableTerm;
  const entry = `${durableIndex}@${durableTerm}`;
  check(holds, () => `${name} ends at entry ${log.lastIndex}, and had flushed ${entry}`);
}

/** A restarted process must find the flushed term and vote. */
function checkKept(
  name: string,
  known: Known,
  log: Log,
  now: { term: number; vote: number },
): void {
  const kept = `${known.lastIndex}@${known.lastTerm}`;
  const found = `${log.lastIndex}@${log.termAt(log.lastIndex)}`;
  // A complete snapshot replaces the store at the start.
  const isReplaced = log.firstIndex - 1 > known.commit;
  check(
    found === kept || isReplaced,
    () => `${name} finds entry ${found} as its last one, and had flushed ${kept}`,
  );
  check(
    now.term > known.term || (now.term === known.term && now.vote === known.vote),
    () =>
      `${name} finds term ${now.term}, vote ${now.vote}, and had flushed ${known.term}, ${known.vote}`,
  );
}

function check(holds: boolean, broken: () => string): void {
  if (!holds) throw new InvariantViolation(broken());
}
