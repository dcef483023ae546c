import type { PeerCertificate } from 'node:tls';
import { expect, test } from 'vitest';
import { isAddress, parseAddress } from '../src/copier/address.js';
import { tlsOptionsOf } from '../src/copier/certificate.js';
import { Refused, ReplyReader, TOO_LARGE } from '../src/copier/replies.js';

test.for([
  ['redis://old', { host: 'old', port: 6379, isTls: false, database: undefined }],
  ['rediss://[::1]:7/20', { host: '::1', port: 7, isTls: true, database: 20 }],
  ['redis://secret@old/', { user: undefined, password: 'secret', database: undefined }],
  ['redis://:a@b!&*(%23%2Fü@old/0', { user: undefined, password: 'a@b!&*(#/ü', database: 0 }],
  ['redis://ann:a:b@old', { user: 'ann', password: 'a:b' }],
] as const)('reads the URL %s', ([url, address]) => {
  expect(parseAddress('source', url)).toMatchObject(address);
});

test.for([
  'old:6379',
  'http://old',
  'redis://',
  'redis://old/x',
  'redis://ann:123#secret@old',
  'redis://ann:123/secret@old',
  'redis://:%secret@old',
])('refuses the URL %s, and does not show its password', (url) => {
  expect(() => parseAddress('source', url)).toThrow(/^the source must be a URL(?!.*secret)/);
});

test('reads replies wherever the chunks end', () => {
  const text =
    '+OK\r\n*3\r\n$4\r\n\r\n\0\xff\r\n*0\r\n*2\r\n:-2\r\n$-1\r\n*2\r\n-ERR x\r\n:1\r\n$0\r\n\r\n';
  const bytes = Buffer.from(text, 'latin1');
  for (let size = 1; size <= bytes.length; size++) {
    const reader = new ReplyReader();
    const replies = [];
    for (let at = 0; at < bytes.length; at += size) {
      replies.push(...reader.read(bytes.subarray(at, at + size))!);
    }
    expect(replies).toEqual(['OK', ['\r\n\0\xff', [], [-2, null]], new Refused('ERR x'), '']);
  }
});

test('drops a string that is too large, and goes on behind it', () => {
  const reader = new ReplyReader(2 ** 23);
  const chunk = Buffer.alloc(2 ** 20, '*');
  expect(reader.read(Buffer.from(`*2\r\n$${9 * chunk.length}\r\n`))).toEqual([]);
  for (let left = 9; left > 0; left--) expect(reader.read(chunk)).toEqual([]);
  expect(reader.read(Buffer.from('\r\n:1\r\n:2\r\n'))).toEqual([TOO_LARGE, 2]);
});

test('notices another protocol', () => {
  expect(new ReplyReader().read(Buffer.from('HTTP/1.1 400'))).toBeUndefined();
});

test.for([
  ['unix:///run/redis.sock', { path: '/run/redis.sock', password: undefined, database: undefined }],
  ['unix:/run/redis@1.sock?db=3', { path: '/run/redis@1.sock', database: 3 }],
  ['redis+unix://ann:a%2Fb@/a%20b', { path: '/a b', user: 'ann', password: 'a/b' }],
] as const)('reads the URL of a socket %s', ([url, address]) => {
  expect(parseAddress('source', url)).toMatchObject(address);
});

test.for(['unix://run/redis.sock', 'unix://:a/secret@/s', 'unix:///s?password=secret'])(
  'refuses the URL of a socket %s',
  (url) => {
    expect(() => parseAddress('source', url)).toThrow(/^the source must be a URL(?!.*secret)/);
  },
);

test('tells the name of a new file from an address without redis://', () => {
  const addresses = [
    'new:6379',
    '10.0.0.12:6379',
    '[::1]:6379',
    'ann1:23x@new:6379/0',
    'a/b@new:6379',
  ];
  expect(addresses.filter((text) => !isAddress(text))).toEqual([]);
  const files = ['dump 03:00', 'dump.rdb.03:00:00+00:00', 'me@3:00.rdb', './new:6379', 'C:\\a'];
  expect(files.filter(isAddress)).toEqual([]);
});

test('asks for the given name, and accepts it as a common name that DNS would not', () => {
  const optionsFor = (tlsName: string) =>
    tlsOptionsOf({ ...parseAddress('source', 'rediss://127.0.0.1'), tlsName });
  expect(optionsFor('cache.test').servername).toBe('cache.test');
  expect(optionsFor('10.0.0.1')).not.toHaveProperty('servername');
  const certificate = { raw: Buffer.from('bytes'), subject: { CN: 'Redis server' } };
  const check = (name: string, more = {}) =>
    optionsFor(name).checkServerIdentity!('', { ...certificate, ...more } as PeerCertificate);
  expect(check('Redis server')).toBeUndefined();
  expect(check('Redis')).toBeInstanceOf(Error);
  expect(check('Redis server', { subjectaltname: 'DNS:other' })).toBeInstanceOf(Error);
});
