import { isDeepStrictEqual } from 'node:util';
import { latin1 } from '@dle/common/internal';
import { brief, describe, type RecordedCall } from '../clients/call-log.js';
import { LateAnswers } from './late-answers.js';
import type { Ledger, LedgerEntry } from './ledger.js';
import { type Answer, type Evaluation, Model } from './model.js';
import { nameIn, systemKey } from './system-records.js';

/** Prefix of the keys that only the coordinating clients change. */
export const COORDINATED = 'c/';
/** Size of a session id, with which the record of a lock begins. */
const SESSION_ID_BYTES = 12;
/** A read is compared with each subset of so many expired keys. */
const MAX_DUE_KEYS = 16;

type Writes = ReadonlyMap<string, string | undefined>;
type Done = RecordedCall & { readonly outcome: { readonly kind: 'done' } };

/** How early the clocks of the nodes can end a time to live. */
export interface ClockErrors {
  /** The highest speed of a clock. */
  readonly fastestRate: number;
  /** By how much the clock of a new leader can be ahead of the previous one. */
  readonly electionMs: number;
}

const EXACT_CLOCKS: ClockErrors = { fastestRate: 1, electionMs: 0 };

/** A revision of a key, from an index on. */
interface Step {
  readonly index: number;
  readonly revision: number;
}

/**
 * Replays the log on a model of the state and returns all problems:
 *
 * - Each entry must be the result of its call on the state before it, or the end of a lifetime,
 *   session or lock.
 * - Each acknowledged call has exactly one entry, or has changed nothing.
 * - Each answer must be that of the model at its revision. A read may miss a key that had expired
 *   when that revision was written, and then no later call may see the key.
 * - A touch writes no value, and no key expires before the time that a touch has promised.
 * - A call that waits for its conditions is done soon after they are met.
 */
export function replayProblems(
  ledger: Ledger,
  calls: readonly RecordedCall[],
  { fastestRate, electionMs }: ClockErrors = EXACT_CLOCKS,
): string[] {
  const replay = new Replay(calls, fastestRate);
  const elections = ledger.elections.toSorted((one, other) => one.index - other.index);
  const passElections = (upTo: number): void => {
    while (elections.length > 0 && elections[0]!.index <= upTo) {
      const { index, wasDown } = elections.shift()!;
      replay.passElection(index, wasDown ? Number.POSITIVE_INFINITY : electionMs);
    }
  };
  for (const entry of ledger.entries) {
    passElections(entry.index);
    replay.follow(entry);
  }
  passElections(ledger.index);
  replay.finish(ledger.index);
  return replay.problems;
}

class Replay {
  readonly problems: string[] = [];
  readonly #model: Model;
  readonly #calls: readonly RecordedCall[];
  /** Acknowledged calls by revision that are not compared yet. */
  readonly #done: Done[];
  /** Calls of unknown outcome. Those with conditions are first: they match less often by chance. */
  readonly #unknown: readonly RecordedCall[];
  /** The unknown calls that explain an entry, each with all calls that could have written it. */
  readonly #assigned = new Map<RecordedCall, readonly RecordedCall[]>();
  readonly #steps = new Map<string, Step[]>();
  /** Clients by their sessions, which are in the entries of repeatable calls. */
  readonly #clients = new Map<string, string>();
  readonly #lateAnswers: LateAnswers;
  /** Expired keys that are not deleted yet, with the revision of the first read that missed each. */
  readonly #missed = new Map<string, number>();
  /** When the last entry was written. */
  #writtenAt = 0;
  /** The index of the last election, which ends the promises of earlier touches. */
  #election = 0;

  constructor(calls: readonly RecordedCall[], fastestRate: number) {
    this.#model = new Model(fastestRate);
    this.#calls = calls;
    this.#done = calls.filter(isDone).sort((a, b) => a.outcome.revision - b.outcome.revision);
    this.#unknown = calls
      .filter(({ outcome }) => outcome.kind === 'unknown')
      .sort((a, b) => b.conditions.length - a.conditions.length);
    this.#lateAnswers = new LateAnswers(calls);
  }

  /** See `Ledger.elections`. */
  passElection(index: number, earlyMs: number): void {
    this.#election = index;
    this.#model.endAllEarlier(earlyMs);
  }

  follow(entry: LedgerEntry): void {
    const { index, writtenAt, records } = entry;
    this.#compareReads(index - 1);
    const written = new Map(
      records
        .filter(({ key }) => key.startsWith(COORDINATED))
        .map(({ key, value }) => [key, value && latin1(value)]),
    );
    const cause = this.#causeOf(entry, written);
    if (typeof cause === 'string') {
      this.problems.push(`entry ${index} (${brief([...written])}): ${cause}`);
    }
    const { lifetimes = new Map() } = typeof cause === 'string' ? {} : cause;
    const kept = records.filter(({ key }) => written.has(key) || nameIn('lock', key) !== undefined);
    const look = (): void =>
      this.#lateAnswers.look(writtenAt, (content) => this.#model.isSurelyMet(content, writtenAt));
    if (kept.length > 0) look();
    const late = this.#lateAnswers.find(index, writtenAt);
    if (late !== undefined) this.#complain(late.call, `it was done ${late.lateMs} ms too late`);
    this.#model.apply(index, writtenAt, kept, lifetimes);
    this.#writtenAt = writtenAt;
    if (kept.length > 0) look();
    for (const { key, value } of kept) {
      this.#missed.delete(key);
      const steps = this.#steps.get(key) ?? [];
      steps.push({ index, revision: value === undefined ? 0 : index });
      this.#steps.set(key, steps);
    }
  }

  /** Compares the rest once everything up to `index` is known and no deadline is left. */
  finish(index: number): void {
    this.#compareReads(index);
    for (const key of this.#model.expiringKeys)
      this.problems.push(`${key} exists after its time to live`);
    for (const call of this.#calls) {
      const { outcome } = call;
      if (outcome.kind !== 'refused' || outcome.committed > index) continue;
      const problem = this.#refusalProblem(call, outcome);
      if (problem !== undefined) this.#complain(call, problem);
    }
  }

  /** Returns the reason for `entry`, or a string with the problem. */
  #causeOf(entry: LedgerEntry, written: Writes): Pick<Evaluation, 'lifetimes'> | string {
    const ended = entry.records.flatMap(({ key, value }) =>
      value === undefined ? (nameIn('session', key) ?? []) : [],
    );
    if (ended.length > 0) return this.#endOfSessions(ended, written);
    if (written.size === 0) return { lifetimes: new Map() };
    const lock = entry.records.find(({ key }) => nameIn('lock', key) !== undefined);
    if (lock !== undefined) return lockLifetimes(nameIn('lock', lock.key)!, lock.value, written);
    return this.#callOf(entry, written) ?? this.#expiry(entry, written);
  }

  #endOfSessions(sessions: readonly string[], written: Writes): Evaluation | string {
    const owned = sessions.flatMap((session) => this.#model.ownedBy(session));
    const expected = new Map(owned.map((key) => [key, undefined]));
    if (isSame(expected, written)) return nothing();
    return `the end of a session that owned ${owned.join(', ') || 'nothing'}`;
  }

  /** Returns the call that wrote the entry: an acknowledged one, or one with an unknown outcome. */
  #callOf(entry: LedgerEntry, written: Writes): Evaluation | string | undefined {
    const { index, writtenAt, records } = entry;
    const slots = records.flatMap(({ key }) => nameIn('slot', key) ?? []);
    const session = slots[0]?.slice(0, SESSION_ID_BYTES);
    const told = this.#done
      .filter(({ outcome }) => outcome.revision === index)
      .map((call) => ({ call, evaluation: this.#modelFor(call).evaluate(call, index) }))
      .filter(({ evaluation }) => isSame(evaluation.writes, written));
    // A call that finds the key deleted returns the same revision as the call that deleted it.
    const isDue = [...written.keys()].every((key) => this.#isDue(key, writtenAt));
    const exact = told.find((one) => isAnswer(one.call, one.evaluation));
    // A call that an equal one of unknown outcome has beaten returns the revision of that one.
    const unknown = exact ? undefined : this.#openCallOf(entry, written, session, isDue);
    const cause = exact ?? (isDue ? undefined : told[0]);
    if (unknown !== undefined || cause === undefined) return unknown;
    const { call, evaluation } = cause;
    this.#done.splice(this.#done.indexOf(call), 1);
    this.#compareAnswer(call, evaluation);
    if (index <= call.least) this.#complain(call, `its entry is before revision ${call.least}`);
    if (session !== undefined && exact !== undefined) this.#clients.set(session, call.client);
    return evaluation;
  }

  /** `isDue`: whether an expiry could have written the entry too. */
  #openCallOf(
    { index, writtenAt }: LedgerEntry,
    written: Writes,
    session: string | undefined,
    isDue: boolean,
  ): Evaluation | undefined {
    const client = session && this.#clients.get(session);
    const matches = this.#unknown
      .filter((call) => call.began <= writtenAt && (client === undefined || call.client === client))
      .map((call) => ({ call, evaluation: this.#modelFor(call).evaluate(call, index) }))
      .filter(({ evaluation }) => isSame(evaluation.writes, written));
    const free = matches.filter(({ call }) => !this.#assigned.has(call));
    if (isDue) return free[0]?.evaluation;
    for (const { evaluation } of [...free, ...matches]) {
      // The model goes on with these lifetimes, so only calls that set the same can swap later.
      const alike = matches.filter((other) =>
        isDeepStrictEqual(other.evaluation.lifetimes, evaluation.lifetimes),
      );
      if (this.#assign(alike.map(({ call }) => call))) return evaluation;
    }
    return undefined;
  }

  /**
   * Assigns one of `candidates` to an entry. If each already explains an earlier entry, it looks
   * for another call for such an entry: this is the augmenting path of a bipartite matching.
   */
  #assign(candidates: readonly RecordedCall[], tried = new Set<RecordedCall>()): boolean {
    const call =
      candidates.find((one) => !this.#assigned.has(one)) ??
      candidates.find(
        (one) => !tried.has(one) && this.#assign(this.#assigned.get(one)!, tried.add(one)),
      );
    if (call !== undefined) this.#assigned.set(call, candidates);
    return call !== undefined;
  }

  #expiry({ writtenAt }: LedgerEntry, written: Writes): Evaluation | string {
    for (const [key, value] of written) {
      const endsAt = this.#model.get(key)?.endsAt;
      if (value !== undefined || endsAt === undefined) return 'no call caused it';
      if (endsAt > writtenAt) return `${key} expired ${endsAt - writtenAt} ms too early`;
    }
    return nothing();
  }

  #isDue(key: string, now: number): boolean {
    return (this.#model.get(key)?.endsAt ?? Number.POSITIVE_INFINITY) <= now;
  }

  /** Compares the answers of calls without writes up to `index`. */
  #compareReads(index: number): void {
    while (this.#done.length > 0 && this.#done[0]!.outcome.revision <= index) {
      const call = this.#done.shift()!;
      const { revision } = call.outcome;
      const evaluation = this.#evaluateRead(call);
      if (evaluation.writes.size > 0) {
        this.#complain(call, `answered with revision ${revision}, which has none of its writes`);
        continue;
      }
      this.#compareAnswer(call, evaluation);
      if (revision < call.least)
        this.#complain(call, `it sees revision ${revision}, and not ${call.least}`);
    }
  }

  /** A leader with a backlog of expired keys hides them from reads before it deletes them. */
  #evaluateRead(call: Done): Evaluation {
    const { revision } = call.outcome;
    const model = this.#modelFor(call);
    const plain = model.evaluate(call, revision);
    if (isAnswer(call, plain)) return plain;
    const due = model.dueKeys(this.#writtenAt).slice(0, MAX_DUE_KEYS);
    // In this order, the first subset that fits has no key that the read could have seen.
    for (let subset = 1; subset < 2 ** due.length; subset++) {
      const hidden = due.filter((_, at) => (subset >> at) & 1);
      const evaluation = model.without(hidden).evaluate(call, revision);
      if (!isAnswer(call, evaluation)) continue;
      for (const key of hidden) if (!this.#missed.has(key)) this.#missed.set(key, revision);
      return evaluation;
    }
    return plain;
  }

  /** Returns the model without the keys that reads had missed before `call` began. */
  #modelFor({ least }: RecordedCall): Model {
    const missed = [...this.#missed].filter(([, revision]) => revision <= least);
    return this.#model.without(missed.map(([key]) => key));
  }

  #compareAnswer(call: Done, evaluation: Evaluation): void {
    if (isAnswer(call, evaluation)) {
      this.#extend(call);
      return;
    }
    const { succeeded, results } = evaluation;
    const { answer } = call.outcome;
    this.#complain(
      call,
      `answered ${brief(answer)}, but the model has ${brief({ succeeded, results })}`,
    );
  }

  /** An unanswered touch promises nothing, and the model knows only the earliest end of a key. */
  #extend({ outcome, whenMet, otherwise, began }: Done): void {
    const { revision, answer } = outcome;
    if (revision <= this.#election) return;
    for (const [at, operation] of (answer.succeeded ? whenMet : otherwise).entries()) {
      if (!('touch' in operation) || answer.results[at] !== true) continue;
      this.#model.extend(operation.touch, began, operation.ttlMs);
    }
  }

  /** Checks that a refused condition was really not met at some time during the call. */
  #refusalProblem(
    { conditions, least }: RecordedCall,
    { error, committed }: Extract<RecordedCall['outcome'], { kind: 'refused' }>,
  ): string | undefined {
    if (error.code === 'DLE_CONFLICT') {
      const revision = error.details?.revision;
      const failed = conditions.some((condition) => {
        if (!('revision' in condition) || condition.revision === revision) return false;
        return this.#hasHad(condition.key, least, committed, (found) => found === revision);
      });
      return failed ? undefined : `the error says revision ${revision}, which the key did not have`;
    }
    if (error.code === 'DLE_LOCK_LOST') {
      const failed = conditions.some((condition) => {
        if (!('lock' in condition)) return false;
        const key = systemKey('lock', condition.lock);
        return this.#hasHad(key, least, committed, (found) => found !== condition.token);
      });
      return failed ? undefined : 'the error says that the lock was lost, but it was held';
    }
    return undefined;
  }

  /** Whether `key` had a matching revision after some entry from `from` to `to`. */
  #hasHad(key: string, from: number, to: number, isSuch: (revision: number) => boolean): boolean {
    const steps = this.#steps.get(key) ?? [];
    const before = steps.findLast(({ index }) => index <= from)?.revision ?? 0;
    if (isSuch(before)) return true;
    return steps.some(({ index, revision }) => index > from && index <= to && isSuch(revision));
  }

  #complain(call: RecordedCall, what: string): void {
    this.problems.push(`${call.client}: ${describe(call)}: ${what}`);
  }
}

/**
 * Returns the lifetimes of election values, which are stored under the name of the lock while it is
 * held.
 */
function lockLifetimes(
  name: string,
  lock: Uint8Array | undefined,
  written: Writes,
): Evaluation | string {
  const [key, value] = [...written][0]!;
  const isValue = written.size === 1 && key === name && (value === undefined) === !lock;
  if (!isValue) return `the lock ${name} is ${lock ? 'granted' : 'released'}`;
  const session = lock && latin1(lock.subarray(0, SESSION_ID_BYTES));
  const lifetimes = new Map(session === undefined ? [] : [[key, { session }]]);
  return { ...nothing(), lifetimes };
}

function nothing(): Evaluation {
  return { succeeded: true, results: [], writes: new Map(), lifetimes: new Map() };
}

function isDone(call: RecordedCall): call is Done {
  return call.outcome.kind === 'done';
}

function isAnswer({ outcome }: Done, { succeeded, results }: Evaluation): boolean {
  const { answer } = outcome;
  return JSON.stringify(answer) === JSON.stringify({ succeeded, results } satisfies Answer);
}

function isSame(one: Writes, other: Writes): boolean {
  if (one.size !== other.size) return false;
  return [...one].every(([key, value]) => other.has(key) && other.get(key) === value);
}
