// @module-tag long

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify, stripVTControlCharacters } from 'node:util';
import { DleError } from '@dle/common';
import { refusingAddress } from '@dle/common/test-support';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Client } from '../src/index.js';
import { eventually } from './support/coordinating-node.js';
import { runDle, runHere, startDle } from './support/run-dle.js';
import { temporaryDirectory } from './support/temporary-directory.js';
import { TestNode } from './support/test-node.js';

/** For tests without a cluster. */
const NOWHERE = await refusingAddress();

/** Runs `dle` and returns its output and exit code. */
async function seen(...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runDle(NOWHERE, words);
  return `${stdout}${stderr}exit code ${code}`;
}

/** Same as `seen`, but faster, because it runs in this process. */
async function seenHere(...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runHere(words);
  return `${stdout}${stderr}exit code ${code}`;
}

const COMMANDS = `\
dle <command>

Reads and writes keys in a dle cluster, and manages its nodes.

Commands:
`;

describe('a mistake on the command line', () => {
  it('is explained on standard error', async () => {
    expect(await seen('gte', 'x')).toBe(`\
dle: unknown command gte; did you mean get?
exit code 2`);
    expect(await seenHere('get')).toBe(`\
dle: the argument <key> is missing
usage: dle get <key>
exit code 2`);
    expect(await seenHere('put', 'greeting', 'hello', 'world')).toBe(`\
dle: unexpected argument world; quote a value that has spaces: dle put greeting 'hello world'
exit code 2`);
  });

  it.each([
    ['set x y', 'dle: unknown command set; did you mean put?\n'],
    ['keys', 'dle: unknown command keys; did you mean range?\n'],
    ['list', 'dle: unknown command list; did you mean range?\n'],
    ['member rm 4', 'dle: unknown command rm; did you mean remove?\n'],
    ['constructor', 'dle: unknown command constructor; see "dle --help"\n'],
    ['frobnicate', 'dle: unknown command frobnicate; see "dle --help"\n'],
    ['member ad 4', 'dle: unknown command ad; did you mean add?\n'],
    [
      'member add 4',
      'dle: the argument <address> is missing\nusage: dle member add <id> <address>\n',
    ],
    ['member add 4 a:1 b', 'dle: unexpected argument b\nusage: dle member add <id> <address>\n'],
    [
      `put it isn't so`,
      "dle: unexpected argument so; quote a value that has spaces: dle put it 'isn'\\''t so'\n",
    ],
    [
      `put files ${'file '.repeat(40).trim()}`,
      'dle: unexpected argument file; quote a value that has spaces\n' +
        'usage: dle put <key> [value]\n',
    ],
    [
      'lock x ls -l',
      'dle: unknown option -l; write the command after --\nusage: dle lock <name> -- <command..>\n',
    ],
    [
      'put x y --while-held z',
      'dle: --while-held works only in a command that "dle lock" runs; see "dle put --help"\n',
    ],
    ['lock x ls', 'dle: write the command after --: dle lock <name> -- <command..>\n'],
    ['--endpoint a:1 get x', 'dle: unknown option --endpoint; did you mean --endpoints?\n'],
    ['get x --timout 5s', 'dle: unknown option --timout; did you mean --timeout?\n'],
    ['get --timout x', 'dle: unknown option --timout; did you mean --timeout?\n'],
    ['get x -timeout 5s', 'dle: unknown option -timeout; did you mean --timeout?\n'],
    [
      'put x -value',
      'dle: unknown option -value; ' +
        'a key or a value that begins with a dash must follow --: dle put x -- -value\n',
    ],
    ['get x --out', 'dle: --out needs a value; see "dle get --help"\n'],
    [
      'get x --level best',
      'dle: --level takes linearizable, lease, follower or stale, not "best"; see "dle get --help"\n',
    ],
  ])('is explained: dle %s', async (words, message) => {
    expect(await seenHere(...words.split(' '))).toBe(`${message}exit code 2`);
  });

  it('lists the commands if none is given', async () => {
    const commands = await seen();
    expect(commands.startsWith(COMMANDS)).toBe(true);
    expect(commands.endsWith('\n\n"dle --help" lists options and examples.\nexit code 2')).toBe(
      true,
    );
    expect(commands).not.toContain('Options:');
    expect(await seenHere('member')).toContain('dle member add <id> <address>');
  });
});

describe('a cluster that does not answer', () => {
  it('is reported at once and after the timeout', async () => {
    const { child, outcome } = startDle(NOWHERE, ['get', 'greeting', '--timeout', '3s']);
    await once(child.stderr!, 'data');
    const reportedAt = performance.now();
    expect(await outcome).toMatchObject({
      code: 1,
      stderr:
        `dle: no node answers at ${NOWHERE}; trying for 3 s\n` +
        'dle: DLE_TIMEOUT: no node answered within 3 s; ' +
        'start its nodes again, or check --endpoints\n',
    });
    expect(performance.now() - reportedAt).toBeGreaterThan(1_500);
  });

  it('is shown by dle status with the reason', async () => {
    const words = ['status', '--endpoints', 'localhost:1,127.0.0.1:2', '--timeout', '2s'];
    expect(await seenHere(...words)).toBe(`\
No node answers. If there are no others, clients cannot read or write.

id  address      role         member  term  commit  applied  lag  keys  leader
-   localhost:1  unreachable  -       -     -       -        -    -     -
-   127.0.0.1:2  unreachable  -       -     -       -        -    -     -
dle: no node answers at localhost:1, 127.0.0.1:2; trying for 2 s
dle: localhost:1, 127.0.0.1:2 are unreachable (DLE_CONNECTION_LOST: connection refused)
dle: DLE_UNAVAILABLE: no node answers; \
start its nodes again, or check --endpoints
exit code 1`);
  });

  it('is reported as a cluster without a leader if a node answers', async () => {
    const node = await TestNode.start();
    onTestFinished(() => node.stop());
    node.statusOverrides = { role: 'candidate', leader: undefined };
    node.behaviour = () => {
      throw new DleError('DLE_UNAVAILABLE', 'no leader; wait', { retryable: true });
    };
    const words = ['get', 'greeting', '--endpoints', node.address, '--timeout', '2s'];
    expect(await seenHere(...words)).toBe(
      'dle: the cluster has no leader; trying for 2 s\n' +
        `dle: DLE_TIMEOUT: the get did not succeed within 2 s at ${node.address} ` +
        '(DLE_UNAVAILABLE: no leader); ' +
        'check the cluster with "dle status", or set a longer --timeout\n' +
        'exit code 1',
    );
  });
});

it('dle watch says when it loses the cluster, and when it continues', async () => {
  const node = await TestNode.start();
  onTestFinished(() => node.stop());
  const { child, outcome } = startDle(node.address, ['watch', 'flag', '--limit', '1']);
  const heard = async () => `${(await once(child.stderr!, 'data'))[0]}`;
  await eventually(() => node.requests.some(({ op }) => op === 'watch'));
  const first = heard();
  await node.stop();
  expect(await first).toBe(`dle: no node answers at ${node.address}; trying until Ctrl-C\n`);
  const second = heard();
  await node.restart();
  expect(await second).toBe('dle: the cluster answers again\n');
  await using client = new Client(node.address);
  await client.put('flag', 'on');
  expect((await outcome).stdout.toString()).toBe('1\tput\tflag\ton\n');
}, 20_000);

describe('colours', () => {
  it('appear on terminals and never in data', async () => {
    const node = await TestNode.start();
    onTestFinished(() => node.stop());
    const { address } = node;
    const coloured = { FORCE_COLOR: '1', NO_COLOR: undefined };
    const get = await runDle(address, ['get', 'nothing'], '', coloured);
    expect(get.stderr).toBe('\u001b[31mdle:\u001b[39m not found\n');
    const status = await runDle(address, ['status'], '', coloured);
    expect(status.stdout.toString()).toContain('\u001b[32mleader\u001b[39m');
    const plain = await runDle(address, ['status']);
    expect(plain.stdout.toString()).toBe(stripVTControlCharacters(status.stdout.toString()));
    expect(plain.stdout.toString()).not.toContain('\u001b');
    await runDle(address, ['put', 'greeting', 'hello']);
    const value = await runDle(address, ['get', 'greeting'], '', coloured);
    expect(value.stdout.toString()).toBe('hello');
  });
});

describe('dle status --watch', () => {
  it('refreshes the nodes until Ctrl-C and exits with 0', async () => {
    const node = await TestNode.start();
    onTestFinished(() => node.stop());
    const { child, outcome } = startDle(node.address, ['status', '--watch']);
    for (let tables = 0; tables < 2; tables++) await once(child.stdout!, 'data');
    child.kill('SIGINT');
    const { code, stdout, stderr } = await outcome;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const [first, table, second] = stdout.toString().split('\n\n');
    expect(first).toMatch(/^Clients can read and write\./);
    expect(table).toMatch(/^id {2}address .*\n1 .* leader /);
    expect(second).toBe(first);
  });
});

describe('dle completion', () => {
  it('completes commands, options and choices in bash', async () => {
    const directory = temporaryDirectory();
    const program = join(import.meta.dirname, '../bin/dle.js');
    symlinkSync(program, join(directory, 'dle'));
    const type = (line: string) =>
      `COMP_WORDS=(${line}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _dle; echo "\${COMPREPLY[*]}"`;
    const lines = ['dle ge', 'dle get --le', 'dle get x --level ""', 'dle load ""'].map(type);
    const script = ['eval "$(dle completion bash)"', ...lines].join('\n');
    const env = { ...process.env, PATH: `${directory}:${process.env.PATH}` };
    const { stdout } = await promisify(execFile)('bash', ['-c', script], { env });
    expect(stdout).toBe('get\n--level\nlinearizable lease follower stale\n\n');
  });
});

describe('help and version', () => {
  it('have short options, which do not match values', async () => {
    const help = await seen('--help');
    expect(help.startsWith(COMMANDS)).toBe(true);
    expect(await seen('-h')).toBe(help);
    expect(await seen('-v')).toBe(await seen('--version'));
    expect(await seenHere('put', 'x', '-v')).toMatch(/unknown option -v;.*\nexit code 2$/);
  });

  it('fit a terminal of unknown width', async () => {
    const lines = (await seen('--help')).split('\n');
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(80);
  });

  it('fit the width of the terminal', async () => {
    const program = join(import.meta.dirname, '../bin/dle.js');
    const widthIn = async (columns: number) => {
      const typed = `stty cols ${columns}; "${process.execPath}" "${program}" load --help`;
      const { stdout } = await promisify(execFile)('script', ['-qec', typed, '/dev/null']);
      return Math.max(...stdout.split('\r\n').map((line) => line.length));
    };
    expect(await widthIn(60)).toBeLessThanOrEqual(60);
    expect(await widthIn(200)).toBe(100);
  });

  it('are also shown by "dle help" with the name of a command', async () => {
    for (const command of [['put'], ['member'], ['member', 'add']]) {
      const help = await seen('help', ...command);
      expect(help).toContain(`dle ${command.join(' ')} <`);
      expect(help).toBe(await seen(...command, '--help'));
    }
    expect(await seenHere('help', 'gte')).toBe(await seenHere('gte'));
    expect(await seenHere('help', 'member', 'ad')).toBe(await seenHere('member', 'ad', '4'));
  }, 240_000);

  it('do not match the key or value "help"', async () => {
    for (const words of [
      ['get', 'help'],
      ['put', 'topic', 'help'],
    ]) {
      expect(await seenHere(...words, '--endpoints', NOWHERE, '--timeout', '50ms')).toMatch(
        /DLE_TIMEOUT.*\nexit code 1$/,
      );
    }
    expect(await seen('help')).toBe(await seen('--help'));
  });
});
