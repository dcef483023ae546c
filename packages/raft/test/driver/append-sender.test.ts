import { silentLogger } from '@dle/common';
import { releaseLarge, takeLarge } from '@dle/common/internal';
import { describe, expect, it } from 'vitest';
import type { AppendRequest } from '../../src/core/types.js';
import { AppendSender } from '../../src/driver/append-sender.js';
import type { LogPort, Proposal } from '../../src/driver/ports.js';

describe('AppendSender', () => {
  const request = (previousIndex: number, lastIndex: number): AppendRequest => ({
    type: 'appendRequest',
    from: 1,
    to: 2,
    term: 1,
    previousIndex,
    previousTerm: 1,
    lastIndex,
    commit: 0,
    round: 0,
  });

  /** Reads of entries up to 10 are delayed until `fetches` or `failures` is called. */
  function setUp() {
    const fetches: (() => void)[] = [];
    const failures: (() => void)[] = [];
    const errors: string[] = [];
    const sent: [number, number | undefined][] = [];
    let current = true;
    const log = {
      read: (from: number) => {
        const bytes = Uint8Array.of(from);
        if (from > 10) return bytes;
        return new Promise<Uint8Array>((resolve, reject) => {
          fetches.push(() => resolve(bytes));
          failures.push(() => reject(new Error('no such entries')));
        });
      },
    } as unknown as LogPort<Proposal>;
    const transport = {
      send: (message: { previousIndex: number }, entries?: Uint8Array) => {
        sent.push([message.previousIndex, entries?.[0]]);
      },
    };
    const sender = new AppendSender(
      {
        log,
        transport: transport as never,
        logger: { ...silentLogger, error: (_, message) => void errors.push(message) },
      },
      () => current,
    );
    const depose = () => {
      current = false;
    };
    return { sender, log, fetches, failures, errors, sent, depose };
  }

  const settle = () => new Promise((resolve) => setImmediate(resolve));

  it('sends entries from memory at once, and requests without entries', () => {
    const { sender, sent } = setUp();
    sender.send(request(20, 21));
    sender.send(request(21, 21));
    expect(sent).toEqual([
      [20, 21],
      [21, undefined],
    ]);
  });

  it('keeps the memory of a delayed request from being reused before it is sent', async () => {
    const { sender, log, sent, fetches } = setUp();
    sender.send(request(5, 6));
    sender.send(request(20, 21));
    log.read = (from) => {
      const bytes = takeLarge(100_000)!.fill(from);
      queueMicrotask(() => {
        releaseLarge(bytes);
        takeLarge(100_000)!.fill(0);
      });
      return bytes;
    };
    fetches[0]!();
    await settle();
    expect(sent.at(-1)).toEqual([20, 21]);
  });

  it('keeps the order while entries are read from disk', async () => {
    const { sender, sent, fetches } = setUp();
    sender.send(request(5, 6));
    sender.send(request(20, 21));
    await settle();
    expect(sent).toEqual([]);
    fetches[0]!();
    await settle();
    expect(sent).toEqual([
      [5, 6],
      [20, 21],
    ]);
  });

  it('drops a request if the node has lost leadership while it read the entries', async () => {
    const { sender, sent, fetches, depose } = setUp();
    sender.send(request(5, 6));
    depose();
    fetches[0]!();
    await settle();
    expect(sent).toEqual([]);
  });

  it('logs a read error only once', async () => {
    const { sender, failures, errors } = setUp();
    for (let times = 0; times < 3; times++) {
      sender.send(request(5, 6));
      failures[times]!();
      await settle();
    }
    expect(errors).toEqual(['cannot read the log: no such entries']);
  });

  it('logs no read error after the node has lost leadership', async () => {
    for (const isLeading of [true, false]) {
      const { sender, sent, failures, errors, depose } = setUp();
      sender.send(request(5, 6));
      if (!isLeading) depose();
      failures[0]!();
      await settle();
      expect(sent).toEqual([]);
      expect(errors).toEqual(isLeading ? ['cannot read the log: no such entries'] : []);
    }
  });
});
