// @module-tag long

import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '@dle/client/internal/cli';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { dle, startDle } from '../support/dle-command.js';

const dataDir = mkdtempSync(join(tmpdir(), 'dle-commands-'));
let node: DleNode;
let redisPort: number;

beforeAll(async () => {
  [redisPort] = (await freePorts(1)) as [number];
  node = await createNode({ port: 0, redisPort, dataDir });
});
afterAll(async () => {
  await node.close();
  rmSync(dataDir, { recursive: true });
});

/** Runs `dle` within this process. Returns its output and exit code. */
async function seen(...words: readonly string[]): Promise<string> {
  let printed = '';
  const spies = (['stdout', 'stderr'] as const).map((name) =>
    vi.spyOn(process[name], 'write').mockImplementation((chunk, ...rest) => {
      printed += Buffer.from(chunk as Uint8Array).toString();
      for (const written of rest) if (typeof written === 'function') written();
      return true;
    }),
  );
  try {
    const exitCode = await run(['--endpoints', node.address, ...words]);
    return `${printed}exit code ${exitCode}`;
  } finally {
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}

/** Returns the parsed JSON output of a command. */
async function jsonOf(...words: readonly string[]): Promise<Record<string, unknown>> {
  return JSON.parse((await seen(...words, '--json')).split('\n')[0]!);
}

/** Returns a field from the output of `dle get --revision-info`. */
async function fieldOf(key: string, name: string): Promise<string | undefined> {
  const fields = (await seen('get', key, '--revision-info')).split('\n');
  return fields.find((field) => field.startsWith(`${name}\t`))?.split('\t')[1];
}

describe('a write with a condition', () => {
  it('succeeds if the key has the revision from "dle get", and otherwise exits with 3', async () => {
    await seen('put', 'config', 'one\ntwo');
    const revision = await fieldOf('config', 'revision');
    expect(await seen('get', 'config', '--revision-info')).toBe(
      `revision\t${revision}\nttl\t-\nvalue\tone\\ntwo\nexit code 0`,
    );
    expect(await seen('put', 'config', 'new', '--if-revision', revision!)).toMatch(/^stored at/);
    const present = await fieldOf('config', 'revision');
    const refusal =
      `dle: DLE_CONFLICT: the key has changed: it has revision ${present}; ` +
      'nothing was written\nexit code 3';
    expect(await seen('put', 'config', 'late', '--if-revision', revision!)).toBe(refusal);
    expect(await seen('del', 'config', '--if-revision', revision!)).toBe(refusal);
    expect(await seen('get', 'config')).toBe('newexit code 0');
    expect(await seen('del', 'config', '--if-revision', present!)).toMatch(/^deleted at/);
  });

  it('creates a key once', async () => {
    expect(await seen('put', 'once', 'first', '--if-absent')).toMatch(/exit code 0$/);
    expect(await seen('put', 'once', 'second', '--if-absent')).toMatch(
      /^dle: DLE_CONFLICT: the key exists already: it has revision \d+; .*\nexit code 3$/,
    );
  });
});

it('dle put --if-exists replaces a value, and creates none', async () => {
  expect(await seen('put', 'present', '1', '--if-exists')).toBe(
    'dle: DLE_CONFLICT: there is no such key; nothing was written\nexit code 3',
  );
  await seen('put', 'present', '1');
  expect(await seen('put', 'present', '2', '--if-exists')).toMatch(/exit code 0$/);
  expect(await seen('get', 'present')).toBe('2exit code 0');
});

it('dle del --prefix deletes the keys that begin with a text, and says how many', async () => {
  for (const key of ['tmp/1', 'tmp/2', 'tmp', 'tmq']) await seen('put', key, 'x');
  expect(await seen('del', '--prefix', 'tmp/')).toBe('deleted 2 keys\nexit code 0');
  expect(await seen('del', '--prefix', 'tmp/')).toBe('deleted 0 keys\nexit code 0');
  expect(await jsonOf('del', '--prefix', 'tmq')).toMatchObject({ deleted: 1 });
  expect(await seen('get', 'tmp')).toBe('xexit code 0');
});

it('no command prints a label as a value, or succeeds without a collection', async () => {
  const redis = new Redis(redisPort, '127.0.0.1');
  await redis.multi().rpush('mixed/list', 'one').set('mixed/text', '(Redis list)').exec();
  expect(await seen('get', 'mixed/list')).toMatch(/DLE_WRONG_TYPE.*exit code 1$/s);
  for (const words of [['dump'], ['range', 'mixed/']]) {
    const out = join(dataDir, 'out.tsv');
    expect(await seen(...words, '--out', out)).toMatch(/pass --partial.*exit code 1$/s);
    expect(readFileSync(out, 'utf8').match(/^mixed.*/gm)).toEqual(['mixed/text\t(Redis list)']);
    expect(await seen(...words, '--out', out, '--partial')).toMatch(/leaves out.*exit code 0$/s);
  }
  const watch = ['watch', 'mixed/', '--initial', '--limit', '2'];
  expect(await seen(...watch)).toMatch(/\tredis\tmixed\/list\t.*\tput\tmixed\/text\t/s);
  const [list] = (await jsonOf(...watch)).changes as object[];
  expect(Object.keys(list!)).toEqual(['type', 'key', 'label', 'revision']);
  await redis.del('mixed/list');
  await redis.quit();
});

it('dle txn refuses the empty prefix of a variable that is not set', async () => {
  await seen('put', 'kept', 'x');
  const operation = '{"do":[{"deleteRange":{"prefix":""}}]}';
  expect(await seen('txn', operation)).toContain('the prefix of deleteRange is empty');
  expect(await seen('get', 'kept')).toBe('xexit code 0');
});

it('dle put --ttl lets a key expire, and dle get shows the remaining time', async () => {
  await seen('put', 'short', 'x', '--ttl', '1h');
  expect(await fieldOf('short', 'ttl')).toMatch(/^3(600|5\d\d)\d\d\dms$/);
  const entry = await jsonOf('get', 'short', '--revision-info');
  expect(entry).toMatchObject({ key: 'short', value: 'x', revision: expect.any(Number) });
  expect(entry.ttlMs).toBeGreaterThan(3_500_000);
});

it('dle incr counts up and down', async () => {
  expect(await seen('incr', 'visits')).toBe('1\nexit code 0');
  expect(await seen('incr', 'visits', '-3')).toBe('-2\nexit code 0');
  expect(await seen('incr', 'calls', '5', '--ttl', '1h', '--json')).toMatch(
    /^\{"value":5,"revision":\d+\}\nexit code 0$/,
  );
  expect(await fieldOf('calls', 'ttl')).toMatch(/ms$/);
});

it('dle du prints the number and the size of keys', async () => {
  for (const key of ['du/a', 'du/b', 'du0']) await seen('put', key, 'value');
  expect(await seen('du', 'du/')).toBe('2 keys, 18 bytes\nexit code 0');
  expect(await seen('du', 'du/none', '--stale')).toBe('0 keys, 0 bytes\nexit code 0');
  expect(await seen('du', '--from', 'du/b', '--to', 'du0', '--json')).toMatch(
    /^{"keys":1,"bytes":9,"revision":\d+}\nexit code 0$/,
  );
});

it('dle range prints keys in order, in the format of dle dump', async () => {
  for (const name of ['a', 'b', 'c']) await seen('put', `jobs/${name}`, `job\n${name}`);
  await seen('put', 'jobs0', 'behind the prefix');
  const a = 'jobs/a\tjob\\na\n';
  const b = 'jobs/b\tjob\\nb\n';
  const c = 'jobs/c\tjob\\nc\n';
  expect(await seen('range', 'jobs/')).toBe(`${a}${b}${c}exit code 0`);
  expect(await seen('range', 'jobs/', '--reverse', '--limit', '2')).toBe(`${c}${b}exit code 0`);
  expect(await seen('range', '--from', 'jobs/b', '--to', 'jobs/c')).toBe(`${b}exit code 0`);
  expect(await seen('range', 'jobs/', '--keys-only')).toBe('jobs/a\njobs/b\njobs/c\nexit code 0');
  expect(await seen('range', 'jobs/c', '--keys-only', '--format', 'jsonl')).toBe(
    '{"key":"jobs/c"}\nexit code 0',
  );
  expect(await seen('range', 'jobs/c', '--format', 'csv')).toBe(
    'key,value\njobs/c,"job\nc"\nexit code 0',
  );
  expect(await seen('range', 'nothing')).toBe('exit code 0');
});

describe('dle watch', () => {
  it('prints the changes after a revision, or the existing keys first', async () => {
    await seen('put', 'flags/a', 'on');
    const { revision } = (await jsonOf('get', 'flags/a', '--revision-info')) as {
      revision: number;
    };
    await seen(
      'txn',
      '{"do":[{"put":"flags/b","value":"1\\n2"},{"del":"flags/a"},{"put":"x","value":""}]}',
    );
    const words = ['watch', 'flags/', '--after', `${revision}`, '--limit', '1'];
    expect(await seen(...words)).toMatch(
      /^\d+\tput\tflags\/b\t1\\n2\n\d+\tdel\tflags\/a\nexit code 0$/,
    );
    expect(await jsonOf(...words)).toEqual({
      revision: expect.any(Number),
      reset: false,
      changes: [
        { type: 'put', key: 'flags/b', value: '1\n2', revision: expect.any(Number) },
        { type: 'del', key: 'flags/a', revision: expect.any(Number) },
      ],
    });
    expect(await seen('watch', 'flags/', '--initial', '--limit', '1')).toMatch(
      /^\d+\treset\n\d+\tput\tflags\/b\t1\\n2\nexit code 0$/,
    );
  });

  it('prints a change at once, and ends with Ctrl-C or when its output is closed', async () => {
    const watches = [1, 2].map(() =>
      startDle(['watch', 'news', '--initial', '--endpoints', node.address]),
    );
    const begun = watches.map(({ child }) => once(child.stdout!, 'data'));
    for (const text of await Promise.all(begun)) expect(`${text}`).toMatch(/reset/);
    const printed = watches.map(({ child }) => once(child.stdout!, 'data'));
    await seen('put', 'news', 'one');
    for (const text of await Promise.all(printed)) expect(`${text}`).toMatch(/\tput\tnews\tone\n$/);
    watches[0]!.child.kill('SIGINT');
    watches[1]!.child.stdout!.destroy();
    await seen('put', 'news', 'two');
    for (const { result } of watches) {
      expect(await result).toMatchObject({ exitCode: 0, stderr: '' });
    }
  });
});

describe('dle txn', () => {
  const ORDER = {
    if: [{ key: 'order/9', absent: true }],
    do: [{ put: 'order/9', value: '007' }, { del: 'cart/9' }, { increment: 'orders', by: 2 }],
    else: [{ get: 'order/9' }, { del: 'cart/9' }],
  };

  it('executes one of two branches, and prints which one and its results', async () => {
    await seen('put', 'cart/9', 'book');
    const text = JSON.stringify(ORDER);
    expect(await seen('txn', text)).toMatch(
      /^done at revision \d+\norder\/9\tstored\ncart\/9\tdeleted\norders\t2\nexit code 0$/,
    );
    expect(await seen('txn', text)).toMatch(
      /^tests not met at revision \d+\norder\/9\t007\ncart\/9\tnot found\nexit code 3$/,
    );
    expect(await jsonOf('txn', text)).toEqual({
      succeeded: false,
      revision: expect.any(Number),
      results: [{ value: '007', revision: expect.any(Number) }, false],
    });
  });

  it('accepts a file from Windows, standard input, and binary values', async () => {
    const file = join(dataDir, 'txn.json');
    const text = JSON.stringify({ do: [{ put: 'ü', value: { base64: '/wA=' } }] }, undefined, 2);
    writeFileSync(file, `\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le');
    expect(await seen('txn', file)).toMatch(/exit code 0$/);
    expect(await jsonOf('get', 'ü')).toEqual({ key: 'ü', value: { base64: '/wA=' } });
    const input = Buffer.from('{"do":[{"del":"ü"}]}\n');
    const { stdout } = await dle(['txn', '-', '--endpoints', node.address], input);
    expect(stdout.toString()).toMatch(/\nü\tdeleted\n$/);
  });

  it.each([
    ['{"do":[', /^dle: DLE_INVALID_ARGUMENT: the transaction is not JSON: .*\nexit code 1$/],
    ['{"do":[{"put":"a","value":5}]}', /DLE_INVALID_ARGUMENT: .*value.*\nexit code 1$/],
    ['{"do":[{"put":"a","value":{"base64":"!"}}]}', /DLE_INVALID_ARGUMENT: base64 must/],
    ['{"do":{"del":"a"}}', /DLE_INVALID_ARGUMENT: txn: if, do and else are arrays\nexit code 1$/],
    ['', /DLE_INVALID_ARGUMENT: the transaction is not JSON/],
    ['order.json', /^dle: DLE_IO: there is no file order.json\nexit code 1$/],
  ])('refuses %s', async (text, message) => {
    expect(await seen('txn', text)).toMatch(message);
  });
});
