import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { silentLogger, systemClock } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { Admission, type AdmissionOptions, parseAddress } from '@dle/net';
import { expect, it, onTestFinished } from 'vitest';
import {
  type HttpAnswer,
  type HttpHandler,
  HttpPort,
  TEXT,
} from '../../src/ports/http/http-port.js';
import { eventually } from '../support/eventually.js';

const MIB = 1024 * 1024;

async function start(handler: HttpHandler, limits?: AdmissionOptions) {
  const components = { clock: systemClock, logger: silentLogger };
  const admission = new Admission(components, limits);
  const port = new HttpPort({ ...components, admission }, handler);
  const address = parseAddress(await port.listen({ host: '127.0.0.1', port: 0 }));
  onTestFinished(() => port.close());
  /** Sends everything, ends its side as `nc` does, and reads until the port closes. */
  const talk = (said: string): Promise<string> => text(connect(address).end(said));
  return { admission, address, talk };
}

function ok(body: string | Uint8Array): HttpAnswer {
  return { status: 200, type: TEXT, body };
}

function get(path: string): string {
  return `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;
}

function post(body: string): string {
  return `POST /post HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

it('answers pipelined requests one at a time and in order, whether it reads their bodies or not', async () => {
  let running = 0;
  let most = 0;
  const { talk, admission } = await start(async ({ path, method, body }) => {
    most = Math.max(most, ++running);
    await turns(1);
    const said = method === 'POST' ? await body(200_000).then(({ length }) => length) : path;
    running--;
    return ok(`<${said}>`);
  });
  const paths = Array.from({ length: 200 }, (_, at) => `/${at}`);
  const unread = post('x'.repeat(100_000)).replace('POST', 'GET');
  const said = await talk(
    [post('x'.repeat(150_000)), unread, ...paths.map(get), post('')].join(''),
  );
  expect(said.match(/(?<=<).*?(?=>)/g)).toEqual(['150000', '/post', ...paths, '0']);
  expect(most).toBe(1);
  expect(admission.memory.usedBytes).toBe(0);
});

it('answers no further request while the client does not read', async () => {
  let calls = 0;
  const large = Buffer.alloc(MIB);
  const { address, admission, talk } = await start(async ({ path }) => {
    if (path === '/large') calls++;
    return ok(path === '/large' ? large : 'small');
  });
  const socket = connect(address).pause();
  socket.write(get('/large').repeat(100));
  await eventually('a full socket', () => admission.memory.usedBytes > MIB);
  for (let round = 0; round < 100; round++) await talk(get('/small'));
  // The operating system takes some.
  expect(calls).toBeLessThan(50);
  socket.resume();
  await eventually('all answers', () => calls === 100);
});

it('refuses large bodies and answers for which there is no memory', async () => {
  const { talk } = await start(
    async ({ method, body }) => {
      if (method === 'GET') return ok(Buffer.alloc(MIB));
      refusal = await body(MIB).catch((error) => error);
      return ok('');
    },
    { maxSharedBytes: MIB / 4 },
  );
  let refusal: unknown;
  expect(await talk(get('/'))).toMatch(/^HTTP\/1.1 503 .*retry-after: 2.*try again/s);
  expect(await talk(`${post('x'.repeat(MIB))}${get('/')}`)).toMatch(/^HTTP\/1.1 200.* 503 /s);
  expect(refusal).toMatchObject({ code: 'DLE_OVERLOADED' });
});

it.each([
  ['no HTTP', 'nonsense\r\n\r\n', /^HTTP\/1.1 400/],
  ['no host', `GET / HTTP/1.1\r\n\r\n${get('/')}`, /^HTTP\/1.1 400.*HTTP\/1.1 200/s],
  ['HTTP 1.0', 'GET / HTTP/1.0\r\n\r\n', /^HTTP\/1.1 200.*fine$/s],
  ['half a request', post('abc').slice(0, -1), /^$/],
  ['a long header', `GET / HTTP/1.1\r\nA: ${'a'.repeat(17_000)}`, /^HTTP\/1.1 431/],
  ['CONNECT', 'CONNECT localhost:1 HTTP/1.1\r\n\r\n', /^$/],
])('answers and closes after %s', async (_, said, answer) => {
  const { talk } = await start(async ({ body }) => ok(await body(10).then(() => 'fine')));
  expect(await talk(said)).toMatch(answer);
});

it('keeps the answers that nobody reads within the memory of all clients', async () => {
  const large = Buffer.alloc(8 * MIB);
  const { address, admission } = await start(async () => ok(large), { maxSharedBytes: 20 * MIB });
  const statuses: string[] = [];
  for (let count = 0; count < 4; count++) {
    const socket = connect(address);
    onTestFinished(() => void socket.destroy());
    socket.write(get('/'));
    await once(socket, 'readable');
    statuses.push(`${socket.read(12)}`.slice(-3));
  }
  expect(statuses).toEqual(['200', '200', '503', '503']);
  expect(admission.memory.usedBytes).toBeLessThan(20 * MIB);
});

it('counts a body and reserved memory until the handler has answered, also if the client has left', async () => {
  let answer: (() => void) | undefined;
  const { address, admission } = await start(async ({ body, reserve }) => {
    await body(MIB);
    reserve(MIB);
    await new Promise<void>((resolve) => {
      answer = resolve;
    });
    return ok('');
  });
  const socket = connect(address);
  socket.write(post('x'.repeat(100_000)));
  await eventually('the handler', () => answer);
  socket.resetAndDestroy();
  await eventually('the end', () => admission.ports[0]!.connections === 0);
  expect(admission.memory.usedBytes).toBe(MIB + 100_000);
  answer!();
  await eventually('free memory', () => admission.memory.usedBytes === 0);
});
