/* A thread that delays connections. Each message is a `RelayOrder`. */
import { type MessagePort, parentPort } from 'node:worker_threads';
import { type Clock, systemClock } from '@dle/common';
import { parseAddress } from '@dle/net';
import { callerOf } from '@dle/net/test-support';
import { FaultProxy } from '@dle/net/testing';

export interface RelayOrder {
  readonly port: number;
  readonly isDle: boolean;
  readonly oneWayMs: number;
  /** Gets the port of the relay. */
  readonly answer: MessagePort;
}

const US_PER_MS = 1_000;
/** A timer of Node can be late by this much, in microseconds. */
const TIMER_ERROR_US = 1_500;
/** The thread sleeps at most so long at a time, so that it notices new data soon. */
const NAP_US = 100;

const sleeper = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
/** The timers that are due too soon for a timer of Node. */
const near = new Set<{ readonly dueAt: number; readonly callback: () => void }>();
let isNapping = false;

/** Counts in microseconds, because a proxy rounds each delay up to a whole unit of its clock. */
const fineClock: Clock = {
  now: () => performance.now() * US_PER_MS,
  defer: (callback) => systemClock.defer(callback),
  setTimer: (callback, delayUs) => {
    const timer = { dueAt: fineClock.now() + delayUs, callback };
    const approach = (): void => {
      near.add(timer);
      napSoon();
    };
    const farMs = Math.floor((delayUs - TIMER_ERROR_US) / US_PER_MS);
    const far = farMs > 0 ? setTimeout(approach, farMs) : undefined;
    if (far === undefined) approach();
    return () => {
      clearTimeout(far);
      near.delete(timer);
    };
  },
};

function napSoon(): void {
  if (isNapping || near.size === 0) return;
  isNapping = true;
  setImmediate(() => {
    let napUs = NAP_US;
    for (const { dueAt } of near) napUs = Math.min(napUs, dueAt - fineClock.now());
    if (napUs > 0) Atomics.wait(sleeper, 0, 0, napUs / US_PER_MS);
    for (const timer of [...near]) {
      if (timer.dueAt <= fineClock.now() && near.delete(timer)) timer.callback();
    }
    isNapping = false;
    napSoon();
  });
}

parentPort!.on('message', async ({ port, isDle, oneWayMs, answer }: RelayOrder) => {
  const options = { target: `127.0.0.1:${port}`, ...(isDle && { callerOf }) };
  const proxy = new FaultProxy({ clock: fineClock }, options);
  proxy.both({ delayMs: oneWayMs * US_PER_MS });
  proxy.both({}, 'client');
  answer.postMessage(parseAddress(await proxy.listen()).port);
});
