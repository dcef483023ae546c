import { isLoopback, isWildcard } from '@dle/net/internal';
import { describe, expect, it } from 'vitest';
import { bearerIn, type Channel, isPrivate } from '../../src/ports/http/channel.js';
import { ConsoleOrigins } from '../../src/ports/http/console/origins.js';

const plain = (headers: Channel['headers'], isLocal = true): Channel => ({
  headers,
  isEncrypted: false,
  isLocal,
});

const origins = new ConsoleOrigins({
  own: { address: 'Node1.Example.:9001', http: '0.0.0.0:9101' },
  others: () => [
    { address: 'NODE2.example.:9001', http: '[::]:80' },
    { address: '[2001:DB8:0:0::3]:9001', http: '[0::0]:9101' },
    { address: '10.0.0.4:9001', http: '127.0.0.1:9101' },
    { address: '10.0.0.5:9001', http: undefined },
  ],
  names: ['Bücher.example', 'dle.example.'],
});

describe('names', () => {
  it.each([
    'node1.example:9101',
    'NODE1.example.:9101',
    'xn--bcher-kva.example',
    'DLE.example:443',
    'localhost.:1',
    '[::1]:9101',
    '10.1.2.3',
  ])('the node answers under %s', (host) => {
    expect(origins.nameRefusal(plain({ host }))).toBeUndefined();
  });

  it.each(['evil.example', 'dle.example.evil.example', 'dle.example..', 'a@localhost', '[', ''])(
    'the node refuses the name "%s"',
    (host) => {
      expect(origins.nameRefusal(plain({ host }))).toMatch(/--http-names|Host is invalid/);
    },
  );

  it('all spellings of this machine and of all interfaces count', () => {
    const hosts = ['LocalHost.', '0:0:0:0:0:0:0:1', '127.0.0.1.example', '0::0', 'a b'];
    expect(hosts.map(isLoopback)).toEqual([true, true, false, false, false]);
    expect(hosts.map(isWildcard)).toEqual([false, false, false, true, false]);
  });
});

describe('pages', () => {
  const refusal = (origin: string, more = {}) =>
    origins.pageRefusal(plain({ host: 'node1.example:9101', origin, ...more }));

  it('the pages of the members may use the console', () => {
    expect(refusal('http://node1.example.:9101')).toBeUndefined();
    expect(refusal('http://node2.example')).toBeUndefined();
    expect(refusal('http://[2001:db8::3]:9101')).toBeUndefined();
  });

  it.each([
    'http://node1.example:8080',
    'https://node2.example',
    'http://10.0.0.4:9101',
    'http://localhost:9101',
    'https://dle.example',
    'null',
  ])('a page of %s may not', (origin) => {
    expect(refusal(origin)).toContain('may not use');
  });

  it('a page behind a proxy may, if the node knows the name of the proxy', () => {
    const behind = (origin: string) => refusal(origin, { 'dle-page': origin });
    expect(behind('https://dle.example')).toBeUndefined();
    expect(behind('http://10.0.0.9:8080')).toBeUndefined();
    expect(behind('https://evil.example')).toContain('--http-names');
  });

  it('a page finds the consoles that its browser can reach, unless it uses a tunnel or proxy', () => {
    const others = (page: string) =>
      origins.others(plain({ host: 'node1.example:9101', 'dle-page': page }));
    expect(others('http://node1.example:9101')).toEqual([
      'http://node2.example',
      'http://[2001:db8::3]:9101',
    ]);
    const indirect = ['http://localhost:9101', 'http://dle.example', 'https://node1.example:9101'];
    expect(indirect.flatMap(others)).toEqual([]);
  });

  it('a page on this machine stays on this machine', () => {
    const local = new ConsoleOrigins({
      own: { address: '127.0.0.1:9001', http: '127.0.0.1:9101' },
      others: () => [
        { address: '127.0.0.1:9002', http: '127.0.0.1:9102' },
        { address: '10.0.0.3:9001', http: '0.0.0.0:9101' },
      ],
      names: [],
    });
    expect(local.others(plain({ host: 'localhost:9101' }))).toEqual(['http://localhost:9102']);
    expect(local.others(plain({ host: 'localhost:5555' }))).toEqual([]);
  });
});

it.each<[string, boolean, Channel]>([
  ['TLS', true, { headers: { host: 'node1' }, isEncrypted: true, isLocal: false }],
  ['a tunnel to the node', true, plain({ host: 'localhost:1' })],
  ['a tunnel to another machine', false, plain({ host: 'localhost:1' }, false)],
  ['a local proxy with TLS', true, plain({ host: 'dle', 'x-forwarded-proto': 'https' })],
  ['a remote proxy with TLS', false, plain({ host: 'dle', 'x-forwarded-proto': 'https' }, false)],
  ['a local proxy without TLS', false, plain({ host: 'localhost', 'dle-page': 'http://dle' })],
  [
    'a proxy with TLS only to the node',
    false,
    { headers: { host: 'node1', origin: 'http://dle' }, isEncrypted: true, isLocal: false },
  ],
])('a request through %s is private: %s', (_, expected, request) => {
  expect(isPrivate(request)).toBe(expected);
});

it.each(['utf8', 'latin1'] as const)('a token in a header may be in %s', (encoding) => {
  // In UTF-8, the second byte of à is a space of Latin-1.
  const authorization = Buffer.from('bearer voilà-Zürich', encoding).toString('latin1');
  expect(bearerIn({ headers: { authorization } })).toBe('voilà-Zürich');
});
