import type { Socket } from 'node:net';
import { systemClock } from '@dle/common';

/*
 * Rate limits for TLS handshakes and for closing connections. Node does most of this work in later
 * callbacks, where `FairTurns` cannot measure it, so it is limited by count per turn.
 */

/**
 * Each TLS handshake takes up to a millisecond of the thread. If thousands started at once, none
 * would finish before its timeout, and heartbeats would be late.
 */
export const handshakeTurn: Queue = perTurn(8);

/** The end of a connection takes about 0.1 ms of the thread. */
const endTurn = perTurn(64);

/** Calls `work` in this turn of the event loop or in a later one, in the order of the calls. */
type Queue = (work: () => void) => void;

function perTurn(limit: number): Queue {
  const waiting: (() => void)[] = [];
  let isRunning = false;
  const next = (): void => {
    isRunning = waiting.length > 0;
    if (isRunning) systemClock.defer(next);
    for (const work of waiting.splice(0, limit)) work();
  };
  return (work) => {
    waiting.push(work);
    if (!isRunning) next();
  };
}

/**
 * Lets an accepted socket wait for its turn before it reports its end or an error. When a client
 * with thousands of connections dies, Node would otherwise close all of them before the next timer.
 */
export function endInTurn(socket: Socket): Socket {
  const { push, destroy } = socket;
  socket.push = (chunk, encoding) => {
    if (chunk !== null) return push.call(socket, chunk, encoding);
    endTurn(() => {
      push.call(socket, null);
      // A paused socket notices its end only when it is read.
      socket.read(0);
    });
    return false;
  };
  socket.destroy = (error) => {
    if (error === undefined) return destroy.call(socket);
    endTurn(() => destroy.call(socket, error));
    return socket;
  };
  return socket;
}
