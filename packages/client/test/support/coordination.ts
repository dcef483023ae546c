import { DleError, equalBytes } from '@dle/common';
import type { Answer } from '@dle/net';
import {
  type ClientRequest,
  type EncodedOutcome,
  emptyResult,
  encodeOutcome,
  type LockCall,
  lockResult,
  type Operation,
  type OperationResult,
  type Outcome,
  readTransactions,
  type SessionCall,
  type Transaction,
  transactionsResult,
} from '@dle/protocol';
import { readLock } from '@dle/protocol/internal';

interface Kept extends EncodedOutcome {
  readonly call: SessionCall;
}

interface Held {
  readonly by: LockCall;
  readonly token: number;
}

interface Waiter {
  readonly by: LockCall;
  readonly answer: (answer: Answer) => void;
}

/**
 * Evaluates transactions, sessions and locks as a leader does, as far as clients can observe it.
 */
export class Coordination {
  readonly numbers = new Map<string, { value: number; revision: number }>();
  readonly sessions = new Set<string>();
  readonly held = new Map<string, Held>();
  waiting: Waiter[] = [];
  keepAlives = 0;
  #revision = 100;
  readonly #slots = new Map<string, Kept>();

  /** Returns `undefined` for other requests. */
  answer(request: ClientRequest): Answer | Promise<Answer> | undefined {
    switch (request.op) {
      case 'txn': {
        const transactions = readTransactions(request.raw);
        return transactionsResult(transactions.map((one) => this.#do(one, request.repeated)));
      }
      case 'lock':
        return this.#lock(readLock(request.raw));
      case 'keepAlive':
        if (!this.sessions.has(idOf(request.session))) throw sessionEndedError();
        this.keepAlives++;
        return emptyResult();
      default:
        return undefined;
    }
  }

  #do(transaction: Transaction, isRepeated: boolean): EncodedOutcome {
    const { call, conditions, whenMet } = transaction;
    if (call !== undefined && !this.sessions.has(idOf(call.session))) {
      const refusal = isRepeated
        ? new DleError('DLE_OUTCOME_UNKNOWN', 'nothing is known of the session')
        : sessionEndedError();
      return { revision: this.#revision, outcome: encodeOutcome({ refusal }) };
    }
    const kept = call && this.#kept(call);
    if (kept !== undefined) return kept;
    const failed = conditions.findIndex(
      (condition) =>
        condition.type === 'revision' &&
        condition.revision !== (this.numbers.get(idOf(condition.key))?.revision ?? 0),
    );
    const outcome: Outcome =
      failed < 0
        ? { results: whenMet.map((operation) => this.#perform(operation, call)) }
        : { failed: { place: failed, revision: this.#revision }, results: [] };
    const answer = { revision: this.#revision, outcome: encodeOutcome(outcome) };
    if (call !== undefined && (failed < 0 || isRepeated)) {
      this.#slots.set(slotOf(call), { ...answer, call });
    }
    return answer;
  }

  #kept(call: SessionCall): Kept | undefined {
    const kept = this.#slots.get(slotOf(call));
    if (kept === undefined || kept.call.sequence < call.sequence) return undefined;
    if (kept.call.sequence === call.sequence && kept.call.random === call.random) return kept;
    throw new DleError('DLE_INVALID_ARGUMENT', 'a later call has taken the place of this one');
  }

  #perform(operation: Operation, call: SessionCall | undefined): OperationResult {
    const revision = ++this.#revision;
    switch (operation.type) {
      case 'openSession': {
        const id = new Uint8Array(12);
        new DataView(id.buffer).setUint32(0, revision);
        this.sessions.add(idOf(id));
        return id;
      }
      case 'closeSession':
        this.sessions.delete(idOf(call!.session));
        return undefined;
      case 'increment': {
        const value = (this.numbers.get(idOf(operation.key))?.value ?? 0) + operation.by;
        this.numbers.set(idOf(operation.key), { value, revision });
        return value;
      }
      case 'put':
        this.numbers.set(idOf(operation.key), {
          value: Number(Buffer.from(operation.value)),
          revision,
        });
        return undefined;
      case 'release':
        return this.#release(idOf(operation.key), call!);
      default:
        throw new DleError('DLE_INVALID_ARGUMENT', operation.type);
    }
  }

  #lock(by: LockCall): Answer | Promise<Answer> {
    const kept = this.#kept(by.call);
    if (kept !== undefined) return lockResult({ token: kept.revision });
    if (this.held.has(idOf(by.key))) {
      return new Promise((answer) => {
        // A repeated request keeps its place in the queue, and the earlier one is answered.
        const place = this.waiting.findIndex((one) => slotOf(one.by.call) === slotOf(by.call));
        if (place < 0) this.waiting.push({ by, answer });
        else this.waiting.splice(place, 1, { by, answer })[0]!.answer(lockResult({}));
      });
    }
    return this.#grant(by);
  }

  #grant(by: LockCall): Answer {
    const token = ++this.#revision;
    this.held.set(idOf(by.key), { by, token });
    const outcome = encodeOutcome({ results: [] });
    this.#slots.set(slotOf(by.call), { revision: token, outcome, call: by.call });
    return lockResult({ token });
  }

  #release(name: string, call: SessionCall): boolean {
    const ended = this.waiting.find(({ by }) => slotOf(by.call) === slotOf(call));
    this.waiting = this.waiting.filter((one) => one !== ended);
    ended?.answer(lockResult({}));
    const held = this.held.get(name);
    if (held === undefined || slotOf(held.by.call) !== slotOf(call)) return false;
    this.held.delete(name);
    const next = this.waiting.find(({ by }) => equalBytes(by.key, held.by.key));
    if (next === undefined) return true;
    this.waiting.splice(this.waiting.indexOf(next), 1);
    next.answer(this.#grant(next.by));
    return true;
  }
}

function idOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

function slotOf({ session, slot }: SessionCall): string {
  return `${idOf(session)} ${slot}`;
}

function sessionEndedError(): DleError {
  return new DleError('DLE_SESSION_ENDED', 'the session has ended');
}
