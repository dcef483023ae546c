// @module-tag long

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { LogStore } from '../../src/index.js';
import { endOf, runHere, runProcess, startProgram } from '../support/program.js';

let scratch: string;
let directory: string;

beforeEach(() => {
  scratch = temporaryFolder(onTestFinished);
  directory = join(scratch, 'store');
});

const run = (...words: string[]) => runHere([directory, ...words]);

describe('dle-store', () => {
  it('does not call the directory of a node empty', async () => {
    mkdirSync(join(directory, 'node-1'), { recursive: true });
    writeFileSync(join(directory, 'node-1', 'flushed'), '');
    expect((await run('scan')).error).toContain(`dle range --endpoints ${directory}`);
  });

  it('puts, gets, scans and deletes', async () => {
    expect(await run('put', 'greeting', 'hello')).toEqual({ code: 0, out: 'stored\n', error: '' });
    expect(await run('get', 'greeting')).toEqual({ code: 0, out: 'hello', error: '' });
    expect(await run('get', 'nothing')).toMatchObject({ code: 1, out: '' });
    const piped = await runProcess([directory, 'put', 'a', '-'], 'from standard input');
    expect(piped).toMatchObject({ code: 0, error: '' });
    expect(await runProcess([directory, 'get', 'b'], '')).toMatchObject({ code: 1, out: '' });
    expect((await run('scan')).out).toBe('a\tfrom standard input\ngreeting\thello\n');
    expect((await run('scan', '--gt', 'a', '--show', 'keys')).out).toBe('greeting\n');
    expect((await run('scan', '--prefix', 'gr', '--show', 'keys')).out).toBe('greeting\n');
    expect((await run('scan', '--reverse', '--limit', '1', '--json')).out).toBe(
      '{"key":"greeting","value":"hello"}\n',
    );
    expect((await run('scan', '--show', 'count', '--json')).out).toBe('{"count":2}\n');
    expect((await run('del', 'a', '--json')).out).toBe('{"existed":true}\n');
    expect(await run('del', 'a')).toMatchObject({ code: 1, out: 'there was no such key\n' });
  });

  it('compresses when it compacts, and undoes that with --compression=false', async () => {
    const compressedBytes = async (): Promise<number> =>
      JSON.parse((await run('stats', '--json')).out).compression.bytes;
    await run('put', 'key', 'value '.repeat(1_000));
    await run('compact');
    expect(await compressedBytes()).toBeGreaterThan(0);
    expect(await run('compact', '--compression=false')).toMatchObject({ code: 0 });
    expect(await compressedBytes()).toBe(0);
    expect((await run('get', 'key')).out).toBe('value '.repeat(1_000));
  });

  it('scans one line a record, and changes no other text', async () => {
    await run('put', 'a\tb', '1\r\n2\n');
    await run('put', 'json', '{"path":"C:\\\\new"}');
    await run('put', 'quoted', '"x"');
    const lines = ['a\\tb\t1\\r\\n2\\n', 'json\t{"path":"C:\\\\new"}', 'quoted\t"x"'];
    expect((await run('scan')).out).toBe(`${lines.join('\n')}\n`);
    expect((await run('scan', '--show', 'values', '--limit', '1')).out).toBe('1\\r\\n2\\n\n');
  });

  it('takes and prints any bytes', async () => {
    await run('put', '00ff', 'fe', '--encoding', 'hex');
    expect((await run('get', '00FF', '--encoding', 'hex')).out).toBe('fe\n');
    expect((await run('dump')).out).toBe('{"key":{"base64":"AP8="},"value":{"base64":"/g=="}}\n');
    expect(await run('get', 'xyz', '--encoding', 'hex')).toMatchObject({ code: 2 });
  });

  it('dumps loaded records, and names an invalid line', async () => {
    const lines = Array.from({ length: 2_500 }, (_, n) =>
      JSON.stringify({ key: `key ${String(n).padStart(5, '0')}`, value: `value ${n}` }),
    );
    const file = join(scratch, 'lines.jsonl');
    writeFileSync(file, `${lines.join('\n')}\n`);
    expect((await run('load', file)).out).toBe('2500 records stored\n');
    const { out } = await run('dump');
    expect(out).toBe(`${lines.join('\n')}\n`);
    const bad = await runHere([directory, 'load', '-'], `${lines[0]}\n{"key":[],"value":"x"}\n`);
    expect(bad).toMatchObject({ code: 1, out: '' });
    expect(bad.error).toContain('line 2');
  });

  it('accepts keys and values that begin with a dash', async () => {
    for (const word of ['-', '--json', '-1', '1e3', 'a.b']) {
      expect((await run('put', '--', word, `-${word}`)).out, word).toBe('stored\n');
      expect((await run('get', '--', word)).out, word).toBe(`-${word}`);
    }
    expect((await run('scan', '--show', 'count')).out).toBe('5\n');
  });

  it('reports how many records are stored before an invalid line, and continues there', async () => {
    const lines = Array.from({ length: 20_000 }, (_, n) => `{"key":"${n}","value":"b"}\n`);
    const file = join(scratch, 'lines.jsonl');
    writeFileSync(file, Buffer.from(`${lines.join('')}{"key":"\xff","value":""}`, 'latin1'));
    const { code, error } = await run('load', file, '--quiet');
    expect(code).toBe(1);
    expect(error).toContain(`${file}: line 20001: not UTF-8`);
    expect(error).toMatch(/20000 records are stored, .*: resume with --from-line 20001\n$/);
    writeFileSync(file, `${lines.join('')}{"key":"last","value":""}`);
    expect((await run('load', file, '--from-line', '20001')).out).toBe('1 records stored\n');
    expect((await run('scan', '--show', 'count')).out).toBe('20001\n');
  });

  it.each(['tsv', 'csv', 'json', 'jsonl'])(
    'dumps to a .%s file that load can read',
    async (format) => {
      const value = 'a "b",\t\\ü\n';
      await run('put', 'key', value);
      const file = join(scratch, `dump.${format}`);
      const { out, error } = await run('dump', '--out', file);
      expect({ out, error }).toEqual({ out: '', error: `1 records written to ${file}\n` });
      const other = join(scratch, 'other');
      const piped = await runHere([other, 'load', '-'], readFileSync(file));
      expect(piped).toMatchObject({ code: 0, out: '1 records stored\n' });
      expect((await runHere([other, 'get', 'key'])).out).toBe(value);
    },
  );

  it('creates no store if there are no records', async () => {
    const large = new Uint8Array(9 * 1024 * 1024);
    for (const [words, code] of [
      [['load', join(scratch, 'missing')], 'DLE_IO'],
      [['load', '-'], 'DLE_INVALID_ARGUMENT'],
      [['put', 'k', '--value-file', join(scratch, 'missing')], 'DLE_IO'],
      [['put', 'k', '-'], 'DLE_VALUE_TOO_LARGE'],
    ] as const) {
      const { code: exit, error } = await runHere([directory, ...words], large);
      expect([exit, error]).toEqual([1, expect.stringContaining(`dle-store: ${code}: `)]);
      expect(readdirSync(scratch)).toEqual([]);
    }
  });

  it('stores the records that it has read when it is interrupted', async () => {
    const child = startProgram([directory, 'load', '-']);
    child.stdin.write('{"key":"a","value":"b"}\n');
    const ended = endOf(child);
    // The command has read this line and waits for more. A batch has a thousand records.
    const lines = Array.from({ length: 1_000 }, (_, n) => `{"key":"${n}","value":""}\n`);
    child.stdin.write(lines.join(''));
    while (!existsSync(join(directory, 'lock'))) await setImmediate();
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ code: 130, error: expect.stringContaining('interrupted') });
    expect((await run('verify')).code).toBe(0);
  });

  it('shows the state of a store, and compacts, verifies and backs it up', async () => {
    for (const key of ['a', 'b', 'c']) await run('put', key, key.repeat(100));
    expect(JSON.parse((await run('stats', '--json')).out)).toMatchObject({ keys: 3 });
    expect((await run('stats')).out).toMatch(/^keys +3$.*^damage +none$/ms);
    expect((await run('compact')).out).toMatch(/bytes before/);
    expect(JSON.parse((await run('verify', '--json')).out)).toMatchObject({ damage: [] });
    const backup = join(scratch, 'backup');
    expect((await run('backup', backup)).code).toBe(0);
    const copy = join(scratch, 'copy');
    expect((await runHere([copy, 'restore', backup])).code).toBe(0);
    expect((await runHere([copy, 'get', 'b'])).out).toBe('b'.repeat(100));
    expect(JSON.parse((await run('repair', '--json')).out)).toMatchObject({ damage: [] });
  });

  it('prints one line of JSON for programs, whatever the command', async () => {
    const [backup, copy] = [join(scratch, 'backup'), join(scratch, 'copy')];
    const size = expect.any(Number);
    const made = { files: size, bytes: size };
    const lines = '{"key":"b","value":"2"}\n{"key":"c","value":"3"}\n';
    // Each command sees the results of the earlier ones.
    for (const [words, said] of [
      [[directory, 'put', 'a', '1'], { index: 1 }],
      [[directory, 'get', 'a'], { key: 'a', value: '1' }],
      [[directory, 'load', '-'], { records: 2 }],
      [[directory, 'compact'], { before: size, after: size }],
      [[directory, 'backup', backup], made],
      [[copy, 'restore', backup], { ...made, records: 3 }],
      [[copy, 'get', 'c'], { key: 'c', value: '3' }],
    ] as const) {
      const { code, out, error } = await runHere([...words, '--json'], lines);
      expect({ code, error }, words.join(' ')).toEqual({ code: 0, error: '' });
      expect(out).toMatch(/^[^\n]+\n$/);
      expect(JSON.parse(out), words.join(' ')).toMatchObject(said);
    }
  });

  it('reports damage and repairs it', async () => {
    for (const key of ['a', 'b', 'c']) await run('put', key, key.repeat(100));
    await run('compact');
    const name = readdirSync(directory).find((file) => file.endsWith('.sorted'))!;
    const path = join(directory, name);
    const bytes = readFileSync(path);
    bytes[bytes.length - 20]! ^= 1;
    writeFileSync(path, bytes);
    expect((await run('verify')).code).toBe(1);
    expect((await run('repair')).code).toBe(0);
    expect((await run('verify')).code).toBe(0);
    expect((await run('get', 'a')).out).toBe('a'.repeat(100));
    expect((await run('get', 'c')).code).toBe(1);
  });

  it('help shows the help of a command, with or without a directory', async () => {
    // yargs prints the help with `console.log`.
    using log = vi.spyOn(console, 'log').mockImplementation(() => {});
    expect(await run('help', 'put')).toMatchObject({ code: 0 });
    expect(await runHere(['help', 'put'])).toMatchObject({ code: 0 });
    const help = [expect.stringMatching(/^dle-store DIR put <key>/)];
    expect(log.mock.calls).toEqual([help, help]);
    expect(await runHere(['help', 'gte'])).toMatchObject({
      code: 2,
      error: 'dle-store: unknown command gte; did you mean get?\n',
    });
  });

  it('refuses invalid arguments with a message of one line', async () => {
    for (const [words, message] of [
      [['gte', 'k'], 'unknown command gte; did you mean get?'],
      [['ls'], 'unknown command ls; did you mean scan?'],
      [
        ['put', 'k'],
        'put needs one value: as text, as - for standard input, or with --value-file; ' +
          'see "dle-store DIR put --help"',
      ],
      [
        ['scan', '--limit', 'many'],
        '--limit must be a whole number, not many; see "dle-store DIR scan --help"',
      ],
    ] as const) {
      expect(await run(...words)).toEqual({ code: 2, out: '', error: `dle-store: ${message}\n` });
    }
    const commands = await run();
    expect(commands).toMatchObject({ code: 2, out: '' });
    expect(commands.error).toContain('\n  dle-store DIR get <key> ');
    expect(await runHere(['get', 'k'])).toMatchObject({
      code: 2,
      error:
        'dle-store: the directory of the store comes first: dle-store DIR <command>; ' +
        'see "dle-store --help"\n',
    });
    const missing = await run('get', 'k');
    expect(missing).toMatchObject({ code: 1 });
    expect(missing.error).toMatch(/^dle-store: DLE_INVALID_ARGUMENT: there is no [^\n]+\n$/);
    expect(readdirSync(scratch)).toEqual([]);
    writeFileSync(join(scratch, 'notes.txt'), 'mine');
    expect(await runHere([scratch, 'get', 'k'])).toMatchObject({
      code: 1,
      error: missing.error.replace(directory, scratch),
    });
    expect(readdirSync(scratch)).toEqual(['notes.txt']);
  });

  it('reads a store that a process has open, and names that process to a second writer', async () => {
    await using store = await LogStore.open(directory);
    await store.put('k', 'v');
    expect(await run('get', 'k')).toMatchObject({ code: 0, out: 'v' });
    expect(await run('scan', '--show', 'count')).toMatchObject({ code: 0, out: '1\n' });
    expect(await run('backup', join(directory, 'copy'))).toMatchObject({ code: 0 });
    expect(await runHere([join(directory, 'copy'), 'get', 'k'])).toMatchObject({ out: 'v' });
    for (const command of ['stats', 'verify', 'dump']) {
      expect(await run(command)).toMatchObject({ code: 0 });
    }
    const { code, error } = await run('put', 'k', 'v');
    expect(code).toBe(1);
    expect(error).toMatch(/^dle-store: DLE_LOCKED: /);
  });
});
