// @module-tag long

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { Client } from '@dle/client';
import { silentLogger } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createNode } from '../../src/index.js';
import { Certificates } from '../../src/testing/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { eventually, PATIENCE_MS } from '../support/eventually.js';
import { growthOf, type Round, type Size } from './growth.js';

const adminToken = 'the-token-of-an-administrator';

/** Starts a node, and returns the uses of its three ports. */
async function usesOfNode(hasTls: boolean): Promise<Round[]> {
  const dataDir = temporaryFolder(onTestFinished);
  const files = new Certificates(dataDir);
  files.authority();
  files.make('node');
  const [tlsCert, tlsKey, tlsCa] = ['node.crt', 'node.key', 'ca.crt'].map((one) => files.path(one));
  const tls = hasTls ? { ca: readFileSync(tlsCa!) } : undefined;
  const [port, redisPort, http] = (await freePorts(3)) as [number, number, number];
  const secured = hasTls && { tls: 'required' as const, tlsCert, tlsKey, tlsCa };
  const options = { dataDir, port, redisPort, http, adminToken, ...secured };
  const node = await createNode(options, { logger: silentLogger });
  onTestFinished(() => node.close());

  const open = async (to: number, isSecure = hasTls): Promise<Socket> => {
    const address = { host: '127.0.0.1', port: to };
    const socket = isSecure ? connectTls({ ...address, ...tls }) : connect(address);
    await once(socket, isSecure ? 'secureConnect' : 'connect');
    return socket.on('error', () => {});
  };
  /** Returns all that the node says before it ends the connection. */
  const ask = async (to: number, request: string): Promise<string> => {
    const socket = await open(to);
    socket.write(request);
    return Buffer.concat(await socket.toArray()).toString();
  };
  const askHttp = (call: string, header = 'Accept: */*', body = ''): Promise<string> => {
    const headers = ['Host: localhost', 'Connection: close', `Content-Length: ${body.length}`];
    return ask(http, [`${call} HTTP/1.1`, ...headers, header, '', body].join('\r\n'));
  };
  const get = async (token: string): Promise<unknown> => {
    const endpoints = [`127.0.0.1:${port}`];
    await using client = new Client({ endpoints, token, tls, requestTimeoutMs: PATIENCE_MS });
    return await client.get('key').catch(({ code }) => code);
  };

  const halves = [
    [port, 'DLE'],
    [redisPort, `AUTH ${adminToken}\r\n*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$5000\r\nhalf`],
    [http, 'POST /console/login HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99\r\n\r\nhalf'],
  ] as const;
  const breakOff: Round = async (n) => {
    for (const [to, half] of halves) {
      const socket = await open(to, false);
      // This byte begins a handshake of TLS.
      await new Promise((resolve) => socket.write(hasTls ? '\x16\x03\x01' : half, resolve));
      if (n % 2 === 0) socket.resetAndDestroy();
      else socket.destroy();
    }
  };
  const visit: Round = async (n) => {
    const isKnown = n % 4 !== 0;
    const token = isKnown ? adminToken : `wrong-token-${n}`;
    expect(await get(token)).toBe(isKnown ? undefined : 'DLE_UNAUTHENTICATED');
    const replies = await ask(redisPort, `AUTH ${token}\r\nGET key\r\nQUIT\r\n`);
    expect(replies).toContain(isKnown ? '$-1' : 'WRONGPASS');
    expect(await askHttp('GET /metrics', `Authorization: Bearer ${adminToken}`)).toContain(
      '200 OK',
    );
  };
  const useConsole: Round = async (n) => {
    const login = await askHttp('POST /console/login', undefined, adminToken);
    const cookie = `Cookie: ${/set-cookie: ([^;]*)/i.exec(login)![1]}`;
    const view = ['cluster', 'keys', 'locks', 'queues', 'latency'][n % 5];
    expect(await askHttp(`GET /console/${view}`, cookie)).toContain('200 OK');
    expect(await askHttp('POST /console/logout', cookie)).toContain('200 OK');
    expect(await askHttp('POST /console/login', undefined, `wrong-token-${n}`)).toContain('401');
    expect(await askHttp(`GET /unknown/${n}`)).toContain('404');
  };
  return hasTls ? [breakOff, visit] : [breakOff, visit, useConsole];
}

async function expectNoGrowth(size: Size): Promise<void> {
  const uses = [...(await usesOfNode(false)), ...(await usesOfNode(true))];
  const openSockets = (): number =>
    process.getActiveResourcesInfo().filter((kind) => kind === 'TCPSocketWrap').length;
  // The console keeps a client of its own node.
  const settle = () => eventually('the end of the connections', () => openSockets() <= 2);
  // On a busy machine, calls are slow. The slow log keeps a fixed number of them.
  expect(await growthOf(uses, { size, settle, ignored: ['SlowLog'], atOnce: 4 })).toEqual({});
}

describe('nothing grows with real connections, TLS, wrong tokens, metrics and logins', () => {
  it('in a few rounds', { timeout: 300_000 }, () => expectNoGrowth('small'));
  it('in many rounds', { tags: 'release' }, () => expectNoGrowth('full'));
});
