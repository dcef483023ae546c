import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { createNode } from '../../src/index.js';
import { Certificates, freePorts } from '../../src/testing/index.js';

it('the Redis port refuses clients without TLS or without a certificate', async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-ports-'));
  const files = new Certificates(root);
  files.authority();
  files.make('node');
  files.make('client', { purposes: 'clientAuth' });
  const [port, redisPort] = (await freePorts(2)) as [number, number];
  const node = await createNode({
    port,
    redisPort,
    dataDir: root,
    tls: 'required',
    tlsCert: files.path('node.crt'),
    tlsKey: files.path('node.key'),
    tlsCa: files.path('ca.crt'),
    tlsClientCa: files.path('ca.crt'),
  });
  onTestFinished(async () => {
    await node.close();
    rmSync(root, { recursive: true });
  });
  const read = (file: string): Buffer => readFileSync(files.path(file));
  const ping = async (socket: Socket): Promise<string> => {
    socket.write('PING\r\n');
    const [reply] = await once(socket, 'data');
    socket.destroy();
    return `${reply}`;
  };
  const address = { host: '127.0.0.1', port: redisPort, ca: read('ca.crt') };
  expect(await ping(connect(address))).toMatch(/^-ERR .* only connections with TLS/);
  expect(await ping(connectTls(address))).toMatch(/^-ERR .* requires a certificate/);
  const own = { cert: read('client.crt'), key: read('client.key') };
  expect(await ping(connectTls({ ...address, ...own }))).toBe('+PONG\r\n');
});
