// @module-tag long

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect as connectTcp, createServer } from 'node:net';
import { connect } from '@dle/client';
import { temporaryFolder } from '@dle/common/test-support';
import { createNode } from '@dle/server';
import { freePorts } from '@dle/server/test-support';
import { Certificates } from '@dle/server/testing';
import { expect, it, onTestFinished } from 'vitest';
import { copy, DLE } from './support/copying.js';
import { startTarget } from './support/import-servers.js';

const SECRET = 'a-secret-of-this-test';

/** Listens, and notes what clients send. With `to`, it is a proxy for that port. */
async function tap(to?: number) {
  const seen: Buffer[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => {}).on('data', (bytes: Buffer) => seen.push(bytes));
    if (to === undefined) return;
    const node = connectTcp(to, '127.0.0.1').on('error', () => {});
    socket.pipe(node).pipe(socket);
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { server, address, seen: () => Buffer.concat(seen).toString('latin1') };
}

it('a client that has forgotten TLS does not send its token (needs openssl)', async () => {
  const files = new Certificates(temporaryFolder(onTestFinished));
  files.authority();
  files.make('node');
  const [port, redisPort] = (await freePorts(2)) as [number, number];
  const node = await createNode({
    port,
    redisPort,
    dataDir: temporaryFolder(onTestFinished),
    adminToken: SECRET,
    tls: 'required',
    tlsCa: files.path('ca.crt'),
    tlsCert: files.path('node.crt'),
    tlsKey: files.path('node.key'),
  });
  onTestFinished(() => node.close());
  const [native, redis, other] = [await tap(port), await tap(redisPort), await startTarget()];
  await expect(connect({ endpoints: native.address, token: SECRET })).rejects.toThrow('with TLS');
  await expect(copy(other.url, `redis://:${SECRET}@${redis.address}`)).rejects.toThrow('rediss://');
  for (const { seen } of [native, redis]) {
    expect(seen()).not.toBe('');
    expect(seen()).not.toContain(SECRET);
  }
});

it.runIf(process.platform === 'linux').each(['import-redis', 'export-redis'])(
  'ps does not show the passwords of %s',
  async (command) => {
    const { server, address } = await tap();
    const urls = [`redis://ann:${SECRET}@${address}`, `redis://:${SECRET}@${address}`];
    const child = spawn(process.execPath, [DLE, command, ...urls]);
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(server, 'connection');
    const shown = readFileSync(`/proc/${child.pid}/cmdline`, 'latin1');
    expect(shown).toContain(command);
    expect(shown).not.toContain(SECRET);
  },
);
