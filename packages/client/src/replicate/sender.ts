import { type Clock, type DleError, isDleError, type Random } from '@dle/common';
import { endOfTurn, offAbort, onAbort, timeOfDayOn } from '@dle/common/internal';
import type { CallLimits } from '../base/client-options.js';
import { closedError } from '../sessions/shared-session.js';
import { type LateError, outcomeUnknown } from '../transport/call-errors.js';
import { Thrown } from './applier.js';
import { type CommandGroup, encodeGroup, type Place } from './layout.js';
import type { MachineLog } from './machine-log.js';
import { changedKeysError, resultLostError } from './replica-errors.js';

/** Limits of a group. A larger command is a group by itself. */
const GROUP_COMMANDS = 1_000;
const GROUP_BYTES: number = 1024 * 1024;
/**
 * A call that was sent waits this many milliseconds longer than its timeout. Its transaction then
 * times out first, and that error can say whether the command had no effect, and why.
 */
const GRACE_MS = 250;

export interface SenderComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly lateError: LateError;
  readonly log: MachineLog;
  readonly version: number;
  /** Aborts when the replica ends. */
  readonly signal: AbortSignal;
  /** Resolves when the state contains the command at `place`, or the replica has ended. */
  readonly reach: (place: Place) => Promise<void>;
  /** Called after each group, with the bytes of the log since the snapshot. */
  readonly onAppended: (unsaved: number) => void;
  readonly onFailure: (error: DleError) => void;
}

/** A group on its way into the log: the calls whose commands are sent in one transaction. */
interface Outgoing {
  calls: Call[];
  bytes: number;
  state: 'queued' | 'sent' | 'logged';
}

interface Call extends CallLimits {
  readonly command: Uint8Array;
  readonly group: Outgoing;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** When the timeout of the call began. */
  since: number;
  isSettled: boolean;
  cancelTimer: () => void;
  abort: (() => void) | undefined;
}

/**
 * Appends the commands of a replica to the log, and settles their calls. Only one transaction is in
 * flight at a time, which keeps the commands in order. Meanwhile, new commands collect in the next
 * group.
 */
export class Sender {
  readonly #components: SenderComponents;
  readonly #id: number;
  readonly #queued: Outgoing[] = [];
  /**
   * The groups that were sent, by their number. A group can be applied before its transaction is
   * answered.
   */
  readonly #sent = new Map<number, Outgoing>();
  #groups = 0;
  #appendedAt = Number.NEGATIVE_INFINITY;
  #sending: Promise<void> | undefined;
  #applying: Promise<void> | undefined;

  constructor(components: SenderComponents) {
    const { random } = components;
    this.#components = components;
    this.#id = (random.nextUint32() >>> 11) * 2 ** 32 + random.nextUint32();
  }

  /**
   * Resolves when no group is on its way into the log, and the replica has applied the last one.
   */
  async idle(): Promise<void> {
    await this.#sending;
    await this.#applying;
  }

  submit(command: Uint8Array, { timeoutMs, signal }: CallLimits): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const { clock } = this.#components;
      const group = this.#groupFor(command);
      const call: Call = {
        command,
        group,
        timeoutMs,
        signal,
        resolve,
        reject,
        since: clock.now(),
        isSettled: false,
        cancelTimer: clock.setTimer(() => this.#checkTimeout(call), timeoutMs),
        abort: signal && (() => interrupt(call, closedError(false, signal))),
      };
      if (call.abort !== undefined) onAbort(signal, call.abort);
      group.calls.push(call);
      group.bytes += command.length;
      this.#sending ??= this.#sendAll();
    });
  }

  /** See `ApplierComponents`. */
  claim({ sender, number }: CommandGroup): ((answers: readonly unknown[]) => void) | undefined {
    const group = sender === this.#id ? this.#sent.get(number) : undefined;
    if (group === undefined) return undefined;
    group.state = 'logged';
    return (answers) => {
      this.#sent.delete(number);
      for (const [at, call] of group.calls.entries()) settle(call, answers[at]);
    };
  }

  /** Fails all calls. */
  end(error: DleError): void {
    for (const { calls } of this.#queued.splice(0))
      for (const call of calls) interrupt(call, error);
    for (const { calls } of this.#sent.values()) for (const call of calls) interrupt(call, error);
    this.#sent.clear();
  }

  #groupFor(command: Uint8Array): Outgoing {
    const last = this.#queued.at(-1);
    const isOpen = last !== undefined && last.calls.length < GROUP_COMMANDS;
    if (isOpen && last.bytes + command.length <= GROUP_BYTES) return last;
    const group: Outgoing = { calls: [], bytes: 0, state: 'queued' };
    this.#queued.push(group);
    return group;
  }

  async #sendAll(): Promise<void> {
    const { clock } = this.#components;
    do {
      // Wait for the end of this turn, in which callers that have just got their answers submit
      // again.
      await endOfTurn(clock);
      const group = this.#queued.shift();
      if (group !== undefined) await this.#send(group);
    } while (this.#queued.length > 0);
    this.#sending = undefined;
  }

  async #send(group: Outgoing): Promise<void> {
    const { clock, log, version, signal, reach, onAppended, onFailure } = this.#components;
    const calls = group.calls.filter(({ isSettled }) => !isSettled);
    if (calls.length === 0) return;
    let timeoutMs = 1;
    const sentAt = clock.now();
    for (const call of calls) {
      call.since = Math.max(call.since, this.#appendedAt);
      timeoutMs = Math.max(timeoutMs, Math.ceil(call.timeoutMs - (sentAt - call.since)));
    }
    const number = ++this.#groups;
    const commands = calls.map(({ command }) => command);
    const now = Math.max(0, Math.floor(timeOfDayOn(clock)));
    group.calls = calls;
    group.state = 'sent';
    this.#sent.set(number, group);
    const fail = (error: unknown): void => {
      if (this.#sent.delete(number)) for (const call of calls) settle(call, new Thrown(error));
    };
    try {
      const value = encodeGroup({ sender: this.#id, number, now, version, commands });
      const appended = await log.append(value, { timeoutMs, signal });
      if (appended === undefined) {
        fail(changedKeysError());
        onFailure(changedKeysError());
        return;
      }
      group.state = 'logged';
      this.#appendedAt = clock.now();
      onAppended(appended.unsaved);
      if (!this.#sent.has(number)) return;
      this.#applying = reach(appended.place).then(() => {
        if (this.#sent.has(number)) fail(resultLostError(undefined));
      });
    } catch (thrown) {
      fail(thrown);
    }
  }

  /**
   * Fails a call whose timeout is over. As for all calls of a client, its time in the queue counts
   * only while the queue does not move.
   */
  #checkTimeout(call: Call): void {
    const { clock, lateError } = this.#components;
    const { state } = call.group;
    const since = state === 'queued' ? Math.max(call.since, this.#appendedAt) : call.since;
    const leftMs = since + call.timeoutMs + (state === 'queued' ? 0 : GRACE_MS) - clock.now();
    if (leftMs > 0) call.cancelTimer = clock.setTimer(() => this.#checkTimeout(call), leftMs);
    else interrupt(call, lateError(LATE[state], call.timeoutMs));
  }
}

const LATE: Readonly<Record<Outgoing['state'], string>> = {
  queued: 'the cluster has not taken the commands before this one',
  sent: 'the cluster has not answered',
  logged: 'this replica has not applied it',
};

/** Ends a call before its answer, with an error that says how far its command has come. */
function interrupt(call: Call, cause: DleError): void {
  const { state } = call.group;
  let error = cause;
  if (state === 'sent' || (state === 'logged' && isDleError(cause, 'DLE_ABORTED'))) {
    error = outcomeUnknown({ name: 'command' }, cause);
  } else if (state === 'logged') error = resultLostError(cause);
  settle(call, new Thrown(error));
}

function settle(call: Call, answer: unknown): void {
  if (call.isSettled) return;
  call.isSettled = true;
  call.cancelTimer();
  if (call.abort !== undefined) offAbort(call.signal, call.abort);
  if (answer instanceof Thrown) call.reject(answer.error);
  else call.resolve(answer);
}
