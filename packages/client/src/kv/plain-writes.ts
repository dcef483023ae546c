import type { Reply } from '@dle/net';
import {
  type DelResult,
  delRequest,
  type Envelope,
  type Put,
  type PutResult,
  parseDelResult,
  parsePutResult,
  type Repeatable,
} from '@dle/protocol';
import {
  encodedPutRequest,
  indexOfPut,
  MAX_PUTS,
  PutsEncoder,
  putBytes,
} from '@dle/protocol/internal';
import type { Batch, Batcher } from '../base/batcher.js';
import type { CallLimits } from '../base/client-options.js';
import { type Written, written, writtenWith } from '../base/written.js';
import { sendInOrder } from '../sessions/ordered-writes.js';
import type { Session } from '../sessions/session.js';
import type { Sessions } from '../sessions/sessions.js';
import type { Leave, WriteGate } from '../sessions/write-gate.js';
import { begin, type CallComponents } from '../transport/call.js';
import { resultLost } from '../transport/call-errors.js';
import type { NodeConnection } from '../transport/node-connection.js';

/**
 * Maximum size of a request with several puts, in bytes. A larger put is sent alone. With hundreds
 * of callers, the limit splits their puts into several requests, so that the nodes start to work
 * while the client still encodes.
 */
const MAX_BATCH_BYTES = 16 * 1024;

export interface PlainWritesComponents {
  readonly calls: CallComponents;
  /** Shared with the transactions, so that no write overtakes an earlier one. */
  readonly batcher: Batcher;
  readonly gate: WriteGate;
  readonly sessions: Sessions;
}

/** A request that takes one slot of the write session. */
interface PlainRequest<Result> {
  readonly name: 'put' | 'del';
  readonly deletes: boolean;
  readonly operations: number;
  envelopeOf(repeatable: Repeatable): Envelope;
  readonly parse: (reply: Reply, connection: NodeConnection) => Result;
}

interface Waiter {
  readonly resolve: (result: Written) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The puts and deletes without conditions. The puts of one turn of the event loop share a request
 * and a slot. One request per put would cost three times as much.
 */
export class PlainWrites {
  readonly #components: PlainWritesComponents;
  /** The size of the last batch, if it had several puts. The next one is likely to be as large. */
  #expectedBytes = 0;
  readonly #parsePut: PlainRequest<PutResult>['parse'] = ({ control, raw }, connection) => {
    const result = parsePutResult(control, raw);
    this.#components.calls.pool.followLeader(connection, result.leader);
    return result;
  };
  readonly #parseDel: PlainRequest<DelResult>['parse'] = ({ control }, connection) => {
    const result = parseDelResult(control);
    this.#components.calls.pool.followLeader(connection, result.leader);
    return result;
  };
  readonly #sendPuts = (batch: PutBatch): void => {
    const { pending } = this.#components.calls;
    const { waiters } = batch;
    this.#expectedBytes = waiters.length > 1 ? batch.bytes : 0;
    this.#send(batch, batch).then(
      (result) => {
        pending.endWrite();
        for (let at = 0; at < waiters.length; at++) {
          waiters[at]!.resolve(written(indexOfPut(result, at)));
        }
      },
      (error: unknown) => {
        pending.endWrite();
        for (const { reject } of waiters) reject(error);
      },
    );
  };

  constructor(components: PlainWritesComponents) {
    this.#components = components;
  }

  put(put: Put, timeoutMs: number, signal: AbortSignal | undefined): Promise<Written> {
    const { batcher, calls } = this.#components;
    const { open } = batcher;
    if (open instanceof PutBatch && open.accepts(put, timeoutMs, signal)) return open.add(put);
    calls.pending.beginWrite(timeoutMs);
    const capacity = Math.max(putBytes(put), this.#expectedBytes);
    const batch = new PutBatch(this.#sendPuts, this.#parsePut, { timeoutMs, signal }, capacity);
    return batcher.begin(batch).add(put);
  }

  /** @throws DleError `DLE_RESULT_LOST` */
  async del(key: Uint8Array, limits: CallLimits): Promise<Written & { existed: boolean }> {
    const envelopeOf = (repeatable: Repeatable): Envelope => delRequest(key, repeatable);
    const request = {
      name: 'del',
      deletes: true,
      operations: 1,
      envelopeOf,
      parse: this.#parseDel,
    } as const;
    const { index, existed, isUnsure } = await this.#send(request, limits);
    if (isUnsure) throw resultLost('del', 'the record of the key may be damaged');
    return writtenWith(index, { existed });
  }

  /** Gives the puts that wait for the end of the turn their place among the writes at once. */
  flush(): void {
    const { batcher } = this.#components;
    if (batcher.open instanceof PutBatch) batcher.flush();
  }

  #send<Result>(request: PlainRequest<Result>, limits: CallLimits): Promise<Result> {
    return sendInOrder(this.#components, request, 'optional', limits, (session, left, leave) => {
      const slot = session?.acquireSlot(left);
      if (typeof slot !== 'object') return this.#perform(request, session, slot, left, leave);
      return slot.then((free) => this.#perform(request, session, free, left, leave));
    });
  }

  #perform<Result>(
    request: PlainRequest<Result>,
    session: Session | undefined,
    slot: number | undefined,
    { timeoutMs, signal }: CallLimits,
    leave: Leave,
  ): Promise<Result> {
    const { calls, batcher } = this.#components;
    const { name, deletes, operations, parse } = request;
    // Transactions that have passed the gate come first. Open puts have yet to pass it.
    if (!(batcher.open instanceof PutBatch)) batcher.flush();
    const hasSession = session !== undefined;
    const call = session?.nextCall(slot!);
    const sending = {
      name,
      envelope: request.envelopeOf({ call, repeated: false }),
      operations,
      idempotent: hasSession,
      retryEnvelope: call && (() => request.envelopeOf({ call, repeated: true })),
      isPatient: true,
      place: calls.line.join({ hasSession, deletes, isAlone: false }),
      isBatched: name === 'put',
      route: calls.pool.leaderRoute,
      parse,
      timeoutMs,
      signal,
    };
    return new Promise((resolve, reject) => {
      const succeed = (result: Result): void => {
        resolve(result);
        session?.releaseSlot(slot!, true);
      };
      const fail = (error: unknown): void => {
        reject(error);
        session?.releaseSlot(slot!, false);
      };
      begin(calls, sending, succeed, fail);
      leave(session);
    });
  }
}

class PutBatch implements Batch, PlainRequest<PutResult>, CallLimits {
  readonly name = 'put';
  readonly deletes = false;
  readonly parse: PlainRequest<PutResult>['parse'];
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly waiters: Waiter[] = [];
  readonly #send: (batch: PutBatch) => void;
  readonly #puts: PutsEncoder;

  constructor(
    send: (batch: PutBatch) => void,
    parse: PutBatch['parse'],
    { timeoutMs, signal }: CallLimits,
    capacity: number,
  ) {
    this.#puts = new PutsEncoder(capacity);
    this.#send = send;
    this.parse = parse;
    this.timeoutMs = timeoutMs;
    this.signal = signal;
  }

  get bytes(): number {
    return this.#puts.length;
  }

  get operations(): number {
    return this.#puts.count;
  }

  accepts(put: Put, timeoutMs: number, signal: AbortSignal | undefined): boolean {
    const { length, count } = this.#puts;
    const hasRoom = length + putBytes(put) <= MAX_BATCH_BYTES && count < MAX_PUTS;
    return hasRoom && timeoutMs === this.timeoutMs && signal === this.signal;
  }

  add(put: Put): Promise<Written> {
    this.#puts.add(put);
    return new Promise((resolve, reject) => {
      this.waiters.push({ resolve, reject });
    });
  }

  envelopeOf(repeatable: Repeatable): Envelope {
    return encodedPutRequest(this.#puts, repeatable);
  }

  send(): void {
    this.#send(this);
  }
}
