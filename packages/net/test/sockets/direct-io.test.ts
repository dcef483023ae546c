import { once } from 'node:events';
import fs, { closeSync, fstatSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import type { Socket as NetSocket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { nodeSockets, type Socket } from '../../src/sockets/sockets.js';
import { until } from '../support/world.js';

type Real = Socket & NetSocket;

async function connectedSockets(): Promise<{ dialed: Real; accepted: Real }> {
  let accepted: Real | undefined;
  const listening = await nodeSockets.listen(
    { host: '127.0.0.1', port: 0 },
    { arrived: (socket) => (accepted = socket as Real), failed: () => {} },
  );
  const dialed = nodeSockets.connect({ host: '127.0.0.1', port: listening.port }) as Real;
  await once(dialed, 'connect');
  const pair = { dialed, accepted: await until(() => accepted) };
  for (const socket of Object.values(pair)) socket.on('error', () => {});
  onTestFinished(async () => {
    for (const socket of Object.values(pair)) socket.destroy();
    await listening.close();
  });
  return pair;
}

/** Collects what a socket receives, and how. `then` is called after each chunk. */
function collect(socket: Real, then: () => void = () => {}) {
  const seen = { chunks: [] as Buffer[], bytes: 0, lent: 0, waited: 0 };
  const add = (chunk: Uint8Array): void => {
    seen.chunks.push(Buffer.from(chunk));
    seen.bytes += chunk.length;
    then();
  };
  socket.on('data', (chunk: Uint8Array) => {
    seen.waited++;
    add(chunk);
  });
  socket.lend!((bytes, length) => {
    seen.lent++;
    add(bytes.subarray(0, length));
  });
  return seen;
}

const numbered = (length: number): Buffer => {
  const words = Uint32Array.from({ length: length / 4 }, (_, at) => at);
  return Buffer.from(words.buffer);
};

test('DLE_DIRECT_IO=0 leaves sockets as they are', async () => {
  vi.stubEnv('DLE_DIRECT_IO', '0');
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const { lend, writeNow } of Object.values(await connectedSockets())) {
    expect([lend, writeNow]).toEqual([undefined, undefined]);
  }
});

test('a Node that is newer than those tested gets plain sockets', async () => {
  const claim = (value: string) => void Object.defineProperty(process.versions, 'node', { value });
  const { node } = process.versions;
  claim('99.0.0');
  onTestFinished(() => claim(node));
  for (const { lend, writeNow } of Object.values(await connectedSockets())) {
    expect([lend, writeNow]).toEqual([undefined, undefined]);
  }
});

describe('lend', () => {
  test.each(['dialed', 'accepted'] as const)('works on this Node for a %s socket', async (side) => {
    const pair = await connectedSockets();
    const seen = collect(pair[side]);
    pair[side === 'dialed' ? 'accepted' : 'dialed'].write('hello');
    await until(() => seen.bytes === 5);
    expect(seen).toMatchObject({ chunks: [Buffer.from('hello')], lent: 1, waited: 0 });
  });

  test('keeps the order of the bytes that arrive while the socket is paused', async () => {
    const { dialed, accepted } = await connectedSockets();
    let chunks = 0;
    const seen = collect(accepted, () => {
      if (++chunks % 3 > 0) return;
      accepted.pause();
      setTimeout(() => accepted.resume(), 1);
    });
    const sent = numbered(2 * 1024 * 1024);
    dialed.end(sent);
    await once(accepted, 'end');
    expect(Buffer.concat(seen.chunks).equals(sent)).toBe(true);
    expect(Math.min(seen.lent, seen.waited)).toBeGreaterThan(0);
  });

  test('a paused socket stops reading', async () => {
    const { dialed, accepted } = await connectedSockets();
    const seen = collect(accepted);
    accepted.pause();
    dialed.write(Buffer.alloc(32 * 1024 * 1024));
    await until(() => accepted.readableLength >= accepted.readableHighWaterMark);
    for (let turn = 0; turn < 100; turn++) await new Promise(setImmediate);
    expect(accepted.readableLength).toBeLessThanOrEqual(accepted.readableHighWaterMark + 65_536);
    expect(seen.bytes).toBe(0);
  });

  test('a paused socket notices that the other side has gone', async () => {
    const { dialed, accepted } = await connectedSockets();
    collect(accepted);
    accepted.pause();
    dialed.resetAndDestroy();
    await until(() => accepted.closed);
  });
});

test('an application that observes a socket sees all bytes', async () => {
  const { dialed, accepted } = await connectedSockets();
  const observed: Uint8Array[] = [];
  accepted.on('data', (chunk: Uint8Array) => observed.push(chunk));
  const seen = collect(accepted);
  dialed.write = dialed.write.bind(dialed);
  expect(dialed.writeNow!(Buffer.from('x'), 1)).toBe(0);
  dialed.write('y');
  await until(() => seen.bytes === 1);
  expect(observed.join()).toBe('y');
});

describe('writeNow', () => {
  test('writes until the system is full, and never overtakes a write', async () => {
    const { dialed, accepted } = await connectedSockets();
    const sent = numbered(32 * 1024 * 1024);
    let at = 0;
    for (let taken = 1; taken > 0; at += taken) taken = dialed.writeNow!(sent.subarray(at), 50_000);
    expect(at).toBeGreaterThan(0);
    expect(dialed.destroyed).toBe(false);
    dialed.write(sent.subarray(at));
    let overtaken = 0;
    const seen = collect(accepted, () => {
      if (dialed.writableLength > 0) overtaken += dialed.writeNow!(Buffer.from('x'), 1);
    });
    await until(() => seen.bytes >= sent.length);
    expect(overtaken).toBe(0);
    expect(Buffer.concat(seen.chunks).equals(sent)).toBe(true);
  });

  test('writes nothing to the file that gets the descriptor of a closed socket', async () => {
    const { dialed } = await connectedSockets();
    expect(dialed.writeNow!(Buffer.from('x'), 1)).toBe(1);
    const directory = mkdtempSync(join(tmpdir(), 'dle-direct-'));
    dialed.destroy();
    const files = Array.from({ length: 8 }, (_, at) => openSync(join(directory, `${at}`), 'w'));
    onTestFinished(() => {
      files.forEach(closeSync);
      rmSync(directory, { recursive: true });
    });
    expect(dialed.writeNow!(Buffer.from('x'), 1)).toBe(0);
    expect(files.map((file) => fstatSync(file).size)).toEqual(files.map(() => 0));
  });

  test('leaves the bytes to the stream if the tests of an application replace fs', async () => {
    const { dialed, accepted } = await connectedSockets();
    const seen = collect(accepted);
    const mock = vi.spyOn(fs, 'writeSync').mockImplementation(() => {
      throw Object.assign(new Error('bad file descriptor'), { code: 'EBADF' });
    });
    syncBuiltinESMExports();
    const taken = dialed.writeNow!(Buffer.from('x'), 1);
    mock.mockRestore();
    syncBuiltinESMExports();
    expect({ taken, isClosed: dialed.destroyed }).toEqual({ taken: 0, isClosed: false });
    dialed.write('x');
    await until(() => seen.bytes === 1);
  });

  test('closes the socket with the error of the system', async () => {
    const { dialed, accepted } = await connectedSockets();
    const failed = once(dialed, 'error');
    accepted.resetAndDestroy();
    await until(() => dialed.writeNow!(Buffer.from('x'), 1) === 0);
    expect((await failed)[0].code).toMatch(/^(ECONNRESET|EPIPE)$/);
  });
});
