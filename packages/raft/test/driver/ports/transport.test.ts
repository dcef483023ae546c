// @module-tag long

import { systemClock } from '@dle/common';
import { describe, it } from 'vitest';
import type { Message } from '../../../src/index.js';
import {
  type FaultyTransportUnderTest,
  transportComplianceSuite,
  transportFaultsComplianceSuite,
} from '../../../src/testing/index.js';
import { catchesDefects, type Defect } from './defects.js';

type Receive = (message: Message, entries?: Uint8Array) => void;
type Send = (message: Message, entries?: Uint8Array) => void;

/** Returns a `send` with a defect. `send` delivers a message later, and `deliver` at once. */
type Change = (send: Send, deliver: Send, isCut: () => boolean) => Send;

/** Two nodes in one process. */
async function inProcess(change: Change = (send) => send): Promise<FaultyTransportUnderTest> {
  const receivers = new Map<number, Receive>();
  let isCut = false;
  const deliver: Send = (message, entries) => {
    if (!isCut) receivers.get(message.to)?.(message, entries);
  };
  const send: Send = (message, entries) => systemClock.defer(() => deliver(message, entries));
  const carry = change(send, deliver, () => isCut);
  const end = (id: number) => ({
    id,
    transport: { send: carry },
    onMessage: (receive: Receive) => receivers.set(id, receive),
  });
  return {
    ends: [end(1), end(2)],
    dispose: async () => {},
    cut: () => {
      isCut = true;
    },
    heal: () => {
      isCut = false;
    },
  };
}

describe('a transport within one process', () => {
  transportComplianceSuite(it, () => inProcess());
  transportFaultsComplianceSuite(it, () => inProcess());
});

function broken(caughtBy: string, change: Change): Defect<Promise<FaultyTransportUnderTest>> {
  return { caughtBy, create: async () => ({ ...(await inProcess(change)), timeoutMs: 500 }) };
}

describe('transports', () => {
  catchesDefects(transportComplianceSuite, {
    'supports only 32-bit numbers': broken(
      'delivers every type of message unchanged, in both directions',
      (send) => (message, entries) => {
        const narrow = (value: unknown) => (typeof value === 'number' ? value >>> 0 : value);
        const fields = Object.entries(message).map(([name, value]) => [name, narrow(value)]);
        send(Object.fromEntries(fields) as Message, entries);
      },
    ),
    'truncates large entries': broken(
      'delivers small and large entries unchanged',
      (send) => (message, entries) => send(message, entries?.subarray(0, 65_536)),
    ),
    'clears the bytes that it has sent': broken(
      'does not change the bytes of the sender',
      (send) => (message, entries) => {
        send(message, entries?.slice());
        entries?.fill(0);
      },
    ),
    'receives all entries into the same memory': broken(
      'does not reuse the bytes of the receiver',
      (send) => {
        const memory = new Uint8Array(2 * 1024 * 1024);
        return (message, entries) => {
          memory.set(entries ?? []);
          send(message, memory.subarray(0, entries?.length ?? 0));
        };
      },
    ),
    'delivers each message to all nodes': broken(
      'delivers each message to its receiver, with its sender',
      (send) => (message, entries) => {
        for (const to of [1, 2]) send({ ...message, to }, entries);
      },
    ),
    'throws for an unknown node': broken(
      'drops messages to unknown nodes',
      (send) => (message, entries) => {
        if (message.to > 2) throw new Error('unknown node');
        send(message, entries);
      },
    ),
    'throws if too many bytes are queued': broken(
      'accepts too many messages without an error',
      (send) => {
        let sent = 0;
        return (message, entries) => {
          sent += entries?.length ?? 0;
          if (sent > 32 * 1024 * 1024) throw new Error('too many bytes');
          send(message, entries);
        };
      },
    ),
    'delivers messages from within a send': broken(
      'delivers nothing from within a send',
      (_, deliver) => deliver,
    ),
  });

  catchesDefects(transportFaultsComplianceSuite, {
    'throws while it is disconnected': broken(
      'drops messages without an error while it is disconnected',
      (send, _, isCut) => (message, entries) => {
        if (isCut()) throw new Error('not connected');
        send(message, entries);
      },
    ),
    'does not reconnect': broken(
      'delivers messages again after a disconnection',
      (send, _, isCut) => {
        let isLost = false;
        return (message, entries) => {
          isLost ||= isCut();
          if (!isLost) send(message, entries);
        };
      },
    ),
  });
});
