// @module-tag long

import { EventEmitter } from 'node:events';
import { DleError } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { describe, expect, test, vi } from 'vitest';
import {
  type Backend,
  type HostedConnection,
  type PortHost,
  type PortSocket,
  RedisPort,
} from '../src/index.js';
import { MAX_COMMAND_BYTES } from '../src/protocol/command-limit.js';
import { MemoryBackend, type MemoryBackendOptions } from '../src/testing/memory-backend.js';
import { encodeCommand } from '../src/testing/raw-client.js';

const KIB = 1024;
const MIB = 1024 * KIB;

/** A socket without the buffers of the operating system. */
class Wire extends EventEmitter implements PortSocket {
  destroyed = false;
  writableEnded = false;
  writableLength = 0;
  received = '';
  #isPaused = false;
  #reads = true;
  readonly #unsent: Buffer[] = [];
  readonly #unread: [Uint8Array, (() => void) | undefined][] = [];

  get writable(): boolean {
    return !this.destroyed && !this.writableEnded;
  }

  /** The chunks of the client that the port has not taken. */
  get backlog(): number {
    return this.#unsent.length;
  }

  say(bytes: Buffer | string): void {
    const all = Buffer.from(bytes);
    for (let at = 0; at < all.length; at += 64 * KIB) {
      this.#unsent.push(all.subarray(at, at + 64 * KIB));
    }
    this.#deliver();
  }

  /** Passes bytes as a socket does that reads into shared memory. */
  sayLent: (bytes: Uint8Array, length: number) => void = () => {};

  lend(borrow: Wire['sayLent']): void {
    this.sayLent = borrow;
  }

  setReading(reads: boolean): void {
    this.#reads = reads;
    for (const [bytes, taken] of reads ? this.#unread.splice(0) : []) {
      this.writableLength -= bytes.length;
      this.write(bytes);
      taken?.();
    }
  }

  write(bytes: Uint8Array, taken?: () => void): boolean {
    if (this.#reads) {
      this.received += Buffer.from(bytes).toString('latin1');
      if (taken !== undefined) queueMicrotask(taken);
    } else {
      this.writableLength += bytes.length;
      this.#unread.push([bytes, taken]);
    }
    return true;
  }

  cork(): void {}
  uncork(): void {}

  end(): void {
    this.writableEnded = true;
  }

  destroy(): void {
    this.destroyed = true;
    queueMicrotask(() => this.emit('close'));
  }

  isPaused(): boolean {
    return this.#isPaused;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    queueMicrotask(() => this.#deliver());
  }

  #deliver(): void {
    while (!this.#isPaused && this.backlog > 0) this.emit('data', this.#unsent.shift());
  }
}

/** A port whose host grants time `checks` times in each turn, and `maxBytes` of memory. */
function start({
  maxBytes = Number.POSITIVE_INFINITY,
  checks = Number.POSITIVE_INFINITY,
  ...options
}: MemoryBackendOptions & { maxBytes?: number; checks?: number } = {}) {
  const backend = new MemoryBackend(options);
  const port = new RedisPort(backend);
  const seen = { usedBytes: 0, authFailures: 0, counts: {} as Record<string, number> };
  const postponed: (() => void)[] = [];
  const hosted: HostedConnection[] = [];
  let left = checks;
  const host: PortHost = {
    now: () => 0,
    hasTime: () => left-- > 0,
    postpone: (work) => void postponed.push(work),
    open: (connection) => {
      hosted.push(connection);
      const memory = {
        bytes: 0,
        hasMoved: true,
        add: (bytes: number) => {
          memory.bytes += bytes;
          seen.usedBytes += bytes;
        },
        hasRoom: (bytes: number) => seen.usedBytes + bytes <= maxBytes,
        shortage: () => new DleError('DLE_OVERLOADED', 'no memory'),
        close: () => memory.add(-memory.bytes),
      };
      return memory;
    },
    count: (kind, outcome, commands) => {
      seen.counts[`${kind} ${outcome}`] = (seen.counts[`${kind} ${outcome}`] ?? 0) + commands;
    },
    countAuthFailure: () => void seen.authFailures++,
    logClosed: () => {},
  };
  const open = (): Wire => {
    const wire = new Wire();
    port.accept(wire, host);
    return wire;
  };
  /** Runs turns until no work is left. Returns their number. */
  const settle = async (): Promise<number> => {
    for (let count = 0; ; count++) {
      await turns(1);
      if (postponed.length === 0) return count;
      for (const work of postponed.splice(0)) {
        left = checks;
        work();
      }
    }
  };
  const ask = async (wire: Wire, bytes: Buffer | string): Promise<string> => {
    wire.received = '';
    wire.say(bytes);
    await settle();
    return wire.received;
  };
  return { backend, seen, hosted, open, settle, ask };
}

function command(...words: readonly string[]): Buffer {
  return encodeCommand(words.map((word) => Buffer.from(word)));
}

function names(count: number, prefix = ''): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}${at}`);
}

describe('time', () => {
  test.each<[string, Buffer | string, number]>([
    ['many commands', 'PING\r\n'.repeat(10_000), 39],
    ['long inline commands', `EXISTS${' a'.repeat(5_000)}\r\n`.repeat(20), 19],
    ['commands with long replies', 'COMMAND\r\n'.repeat(100), 49],
    ['empty lines', '\n'.repeat(100_000), 24],
    ['a command with many words', command('nothing', ...names(100_000)), 24],
    ['keys to watch', command('WATCH', ...Array(3_000).fill('a')), 3],
  ])('%s take several turns', async (_, bytes, least) => {
    const [slow, fast] = [start({ checks: 1 }), start()];
    const wire = slow.open();
    wire.say(bytes);
    wire.say('ECHO end\r\n');
    expect(await slow.settle()).toBeGreaterThanOrEqual(least);
    expect(wire.received).toBe(`${await fast.ask(fast.open(), bytes)}$3\r\nend\r\n`);
  });

  test('a connection that waits for its turn is not read', () => {
    const { open, seen } = start({ checks: 0 });
    open().say('PING\r\n'.repeat(500_000));
    // One chunk waits, and the paused socket may read another.
    expect(seen.usedBytes).toBe(2 * 64 * KIB);
  });

  test('the commands of the port in a transaction take several turns', async () => {
    const { open, ask, settle } = start({ checks: 10 });
    const wire = open();
    await ask(wire, `MULTI\r\n${'PING\r\n'.repeat(1_000)}`);
    wire.received = '';
    wire.say('EXEC\r\n');
    expect(await settle()).toBeGreaterThan(90);
    expect(wire.received).toBe(`*1000\r\n${'+PONG\r\n'.repeat(1_000)}`);
  });

  test('CLIENT LIST takes several turns', async () => {
    const { open, settle } = start({ checks: 1 });
    const [wire] = Array.from({ length: 2_000 }, open);
    wire!.say('CLIENT LIST\r\n');
    expect(await settle()).toBeGreaterThan(6);
    expect(wire!.received.match(/ addr=/g)).toHaveLength(2_000);
  });

  test('the subscriptions of a closed connection end in several turns', async () => {
    const { open, ask, settle, seen } = start({ checks: 1 });
    const wire = open();
    for (const prefix of names(20))
      await ask(wire, command('SUBSCRIBE', ...names(200, `${prefix}.`)));
    wire.destroy();
    expect(await settle()).toBeGreaterThan(6);
    expect(seen.usedBytes).toBe(0);
    expect(await ask(open(), 'PUBLISH 19.199 x\r\n')).toBe(':0\r\n');
  });

  test('a command of the port that cannot pause has a limit for its words', async () => {
    const { open, ask } = start();
    expect(await ask(open(), command('COMMAND', 'INFO', ...names(998)))).toMatch(/^\*998/);
    expect(await ask(open(), command('COMMAND', 'INFO', ...names(999)))).toBe(
      "-ERR 'command|info' takes at most 1000 arguments: send several commands\r\n",
    );
  });
});

test('steps that the backend leaves run again, each once and in order', async () => {
  const { backend, open, ask, seen } = start();
  const run = backend.run.bind(backend);
  let calls = 0;
  backend.run = (steps, options, done) =>
    run(steps.slice(0, [0, 0, 1, 2][calls++ % 4]), options, done);
  const lines = [
    'PING',
    'INCR a',
    'PING',
    'INCR a',
    'INCR a',
    'GET a',
    'SCAN 0',
    'MULTI',
    'INCR a',
  ];
  const replies = await ask(open(), `${[...lines, 'PING', 'EXEC'].join('\n')}\n`);
  expect(replies.replaceAll('\r\n', ' ')).toBe(
    '+PONG :1 +PONG :2 :3 $1 3 *2 $1 0 *1 $1 a +OK +QUEUED +QUEUED *2 :4 +PONG ',
  );
  expect(seen.counts).toEqual({ 'other ok': 5, 'read ok': 2, 'write ok': 4 });
});

describe('memory', () => {
  const large = 'x'.repeat(MIB);
  const padded = `GET a\r\n${' '.repeat(32 * KIB)}\r\n`;

  test.each<[string, Buffer | string, number]>([
    ['the beginning of a command', command('SET', 'a', large).subarray(0, -1), MIB],
    ['the words of a command', command('MGET', ...names(10_000)).subarray(0, -1), MIB],
    ['the words of a transaction', `MULTI\r\n${command('MGET', ...names(10_000))}`, MIB],
    ['what its words keep in memory', `MULTI\r\n${padded.repeat(32)}`, MIB],
    ['watched keys', command('WATCH', ...names(3_000)), MIB],
    ['subscriptions', command('SUBSCRIBE', ...names(3_000)), MIB],
    ['a name', command('CLIENT', 'SETNAME', 'x'.repeat(1_000)), 1_000],
    ['the keys of a blocked command', command('BLPOP', ...names(2_000), '0'), 1_500_000],
  ])('%s counts until the connection closes', async (_, bytes, least) => {
    const { open, ask, seen, settle } = start();
    const wire = open();
    await ask(wire, bytes);
    expect(seen.usedBytes).toBeGreaterThanOrEqual(least);
    expect(seen.usedBytes).toBeLessThan(2 * least);
    wire.destroy();
    await settle();
    expect(seen.usedBytes).toBe(0);
  });

  test('without memory, a wait for many keys is refused, and a small one works', async () => {
    const { open, ask } = start({ maxBytes: 512 * KIB });
    const wire = open();
    expect(await ask(open(), command('BLPOP', ...names(2_000), '0'))).toBe(
      '-LOADING no memory\r\n',
    );
    expect(await ask(wire, 'BLPOP q 0\n')).toBe('');
    await ask(open(), 'RPUSH q a\n');
    expect(wire.received).toBe('*2\r\n$1\r\nq\r\n$1\r\na\r\n');
  });

  test('a blocked client does not count as stuck, whatever it has sent', async () => {
    const { open, ask, hosted } = start();
    await ask(open(), `BLPOP q 0\n${command('SET', 'a', large)}`);
    await ask(open(), command('SET', 'a', large).subarray(0, -9));
    expect(hosted.map(({ isWaiting }) => isWaiting)).toEqual([false, true]);
  });

  test('a waiter that reads no replies does not hold up those behind it', async () => {
    const { open, ask } = start();
    const [slow, next, other] = [open(), open(), open()];
    await ask(slow, 'HELLO 3\nSUBSCRIBE news\nBLPOP q 0\n');
    await ask(next, 'BLPOP q 0\n');
    slow.setReading(false);
    await ask(other, `${command('PUBLISH', 'news', 'x'.repeat(2 * MIB))}RPUSH q a b\n`);
    expect(next.received).toBe('*2\r\n$1\r\nq\r\n$1\r\nb\r\n');
  });

  test('a connection that has finished its work uses none', async () => {
    const { open, ask, seen } = start();
    const wire = open();
    await ask(
      wire,
      `WATCH a\nMULTI\n${command('SET', 'a', large)}EXEC\nSUBSCRIBE a\nUNSUBSCRIBE\n`,
    );
    await ask(wire, 'GET a\nMULTI\nGET a\nDISCARD\nCLIENT LIST\n');
    expect(seen.usedBytes).toBe(0);
  });

  test('a command counts while the backend has it, also after its client has left', async () => {
    const { backend, open, ask, seen, settle } = start();
    let finish = (): void => {};
    backend.run = (_steps, _options, done) => {
      finish = () => done([Buffer.from('+OK\r\n')]);
    };
    const wire = open();
    await ask(wire, command('SET', 'a', large));
    wire.destroy();
    await settle();
    expect(seen.usedBytes).toBeGreaterThan(MIB);
    finish();
    expect(seen.usedBytes).toBe(0);
  });

  test('a small command keeps 8 KiB in memory at most, whatever the pool of Node', () => {
    const { backend, open } = start();
    const run = vi.spyOn(backend, 'run');
    // A program can set any size.
    const { poolSize } = Buffer;
    Buffer.poolSize = 64 * KIB;
    for (let used = 0; used <= poolSize; used += KIB) Buffer.allocUnsafe(KIB);
    const bytes = command('GET', 'key');
    open().sayLent(bytes, bytes.length);
    Buffer.poolSize = poolSize;
    bytes.fill(0);
    const key = run.mock.calls[0]![0][0]!.commands[0]![1]!;
    expect(Buffer.from(key).toString()).toBe('key');
    expect(key.buffer.byteLength).toBeLessThanOrEqual(8 * KIB);
  });

  test('replies and messages count until the client has read them', async () => {
    const { open, ask, seen } = start();
    const [reader, subscriber, writer] = [open(), open(), open()];
    await ask(subscriber, 'SUBSCRIBE a\n');
    const before = seen.usedBytes;
    for (const wire of [reader, subscriber]) wire.setReading(false);
    await ask(writer, `${command('SET', 'a', large)}${command('PUBLISH', 'a', large)}`);
    await ask(reader, 'GET a\n');
    expect(seen.usedBytes).toBeGreaterThan(2 * MIB);
    for (const wire of [reader, subscriber]) wire.setReading(true);
    expect(seen.usedBytes).toBe(before);
  });

  test('a message counts once, until its last subscriber has read it', async () => {
    const { open, ask, seen } = start({ maxBytes: 4 * MIB });
    const subscribers = Array.from({ length: 8 }, open);
    for (const wire of subscribers) await ask(wire, 'SUBSCRIBE a\n');
    const before = seen.usedBytes;
    for (const wire of subscribers.slice(1)) wire.setReading(false);
    for (let count = 0; count < 3; count++) {
      expect(await ask(open(), command('PUBLISH', 'a', large))).toBe(':8\r\n');
    }
    for (const at of [1, 5, 2, 7, 3, 4, 6]) {
      expect(Math.round(seen.usedBytes / MIB)).toBe(3);
      subscribers[at]!.setReading(true);
      expect(subscribers[at]!.received.length).toBeGreaterThan(3 * MIB);
    }
    expect(seen.usedBytes).toBe(before);
  });

  test('without memory, a subscriber that is behind loses its connection', async () => {
    const { open, ask, seen } = start({ maxBytes: 2 * MIB });
    const [slow, fast] = [open(), open()];
    for (const wire of [slow, fast]) await ask(wire, 'SUBSCRIBE a\n');
    slow.setReading(false);
    const message = command('PUBLISH', 'a', 'x'.repeat(50 * KIB));
    for (let count = 0; count < 50; count++) await ask(open(), message);
    expect([slow.destroyed, fast.destroyed]).toEqual([true, false]);
    expect(seen.usedBytes).toBeLessThan(KIB);
  });

  const refusal = '-LOADING no memory\r\n';
  test.each<[string, Buffer | string]>([
    ['a large command', command('SET', 'a', large)],
    ['a large command behind WATCH', `WATCH a\n${command('SET', 'a', large)}`],
    ['a long transaction', `MULTI\n${'INCR a\n'.repeat(2_000)}EXEC\n`],
    ['many subscriptions', command('SUBSCRIBE', ...names(2_000))],
  ])('without memory, %s is refused, and nothing runs behind it', async (_, bytes) => {
    const { open, ask } = start({ maxBytes: 256 * KIB });
    const wire = open();
    expect(await ask(wire, `INCR before\n${bytes}INCR a\n`)).toContain(refusal);
    expect(wire.writable).toBe(false);
    expect(await ask(open(), 'MGET before a\n')).toBe('*2\r\n$1\r\n1\r\n$-1\r\n');
  });

  test.each<[string, Buffer | string, string]>([
    ['a large reply', 'GET big\n', refusal],
    ['the large reply of a write', 'GETDEL big\n', '-ERR DLE_OUTCOME_UNKNOWN no memory\r\n'],
    ['many watched keys', `${command('WATCH', ...names(2_000))}MULTI\nINCR a\nEXEC\n`, '*-1'],
    ['a large WATCH', `${command('WATCH', large)}MULTI\nINCR a\nEXEC\n`, '*-1'],
  ])('without memory, %s is refused, and the connection goes on', async (_, bytes, reply) => {
    const { open, ask } = start({ maxBytes: 256 * KIB });
    const wire = open();
    await ask(wire, `SETRANGE big ${MIB} x\n`);
    expect(await ask(wire, bytes)).toContain(reply);
    expect(await ask(wire, 'GET a\n')).toBe('$-1\r\n');
  });

  test('transactions, watched keys and names have limits of their own', async () => {
    const { open, ask } = start();
    const large = command('SET', 'a', 'x'.repeat(MAX_COMMAND_BYTES / 64 - 1_000));
    const wire = open();
    await ask(wire, 'MULTI\n');
    for (let left = 64; left > 0; left--) expect(await ask(wire, large)).toBe('+QUEUED\r\n');
    expect(await ask(wire, large)).toMatch(/^-ERR the transaction is too large/);
    // A key that is watched again does not count again.
    const watches = `${command('WATCH', ...names(100_000))}WATCH 7\nWATCH more\n`;
    expect(await ask(open(), `${watches}MULTI\nEXEC\n`)).toMatch(
      /^\+OK\r\n\+OK\r\n-ERR a connection can watch 100000 keys.*\r\n\+OK\r\n\*-1\r\n$/,
    );
    expect(await ask(open(), `CLIENT SETNAME ${'x'.repeat(1_025)}\n`)).toContain('at most 1024');
  });
});

test('a reply in slices leaves each turn to other clients after one slice', async () => {
  const { backend, open, settle } = start();
  const slices = Array.from({ length: 20 }, () => Buffer.from(':1\r\n'));
  const rest = { next: () => slices.pop(), close: () => {} };
  vi.spyOn(backend as Backend, 'run').mockImplementation((_, __, done) =>
    done([Buffer.from('*20\r\n')], rest),
  );
  const wire = open();
  wire.say('SMEMBERS large\n');
  expect(await settle()).toBeGreaterThanOrEqual(20);
  expect(wire.received).toBe(`*20\r\n${':1\r\n'.repeat(20)}`);
});

describe('a client that sends a whole pipeline before it reads', () => {
  const key = 'k'.repeat(100);
  const pipeline = `SET ${key} ${'v'.repeat(200)}\n${`${command('GET', key)}`.repeat(40_000)}`;

  test('gets all replies', async () => {
    const { open, ask, settle } = start();
    const wire = open();
    wire.setReading(false);
    await ask(wire, pipeline);
    expect(wire.backlog).toBe(0);
    wire.setReading(true);
    await settle();
    expect(wire.received).toHaveLength(5 + 40_000 * 208);
  });

  test('is read only while there is memory', async () => {
    const { open, ask, seen } = start({ maxBytes: 3 * MIB });
    const wire = open();
    wire.setReading(false);
    await ask(wire, pipeline);
    expect(wire.backlog).toBeGreaterThan(0);
    expect(seen.usedBytes).toBeLessThan(3 * MIB + 128 * KIB);
  });

  test('is not read without its password', async () => {
    const { open, ask, seen } = start({ password: 'secret' });
    const wire = open();
    wire.setReading(false);
    await ask(wire, pipeline);
    expect(seen.usedBytes).toBeLessThan(256 * KIB);
  });
});

test('a password is UTF-8', async () => {
  const { open, ask } = start({ password: 'pässwört-€' });
  expect(await ask(open(), command('AUTH', 'pässwört-€'))).toBe('+OK\r\n');
  expect(await ask(open(), command('HELLO', '3', 'AUTH', 'default', 'pässwört-€'))).toMatch(/^%7/);
});

test('each command counts once, by its kind and its outcome', async () => {
  const { backend, open, ask, seen } = start({ password: 'secret' });
  const failures = [
    new DleError('DLE_UNAVAILABLE', 'no leader'),
    new DleError('DLE_STORAGE_POISONED', 'a flush has failed'),
    new DleError('DLE_TIMEOUT', 'no answer', { effect: 'unknown' }),
  ];
  backend.watch = () => Promise.reject(failures.pop());
  const lines = ['GET a', 'HELLO', 'AUTH secret', 'SET a x', 'PUBLISH a b', 'INCR a', 'GET a'];
  await ask(open(), `${lines.join('\n')}\n${'WATCH a\n'.repeat(3)}"\n`);
  expect(seen.counts).toEqual({
    'read ok': 1,
    'write ok': 1,
    'write refused': 1,
    'other ok': 2,
    'other refused': 3,
    'other unavailable': 2,
    'other unknown': 1,
  });
  expect(seen.authFailures).toBe(2);
});
