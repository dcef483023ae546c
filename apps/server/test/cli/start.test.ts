// @module-tag long

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { stripVTControlCharacters } from 'node:util';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { createNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';

const PROGRAM = join(import.meta.dirname, '../../bin/dle-server.js');

const UNIT = new URL('../../../../deploy/dle.service', import.meta.url);

let root: string;

beforeEach(() => {
  root = temporaryFolder(onTestFinished);
});

/** Starts a node that fails. Returns its error output and exit code. */
async function refusal(...words: readonly string[]): Promise<string> {
  const child = spawn(process.execPath, [PROGRAM, ...words], {
    cwd: root,
    stdio: ['ignore', 'ignore', 'pipe'],
    timeout: 30_000,
  });
  const exit = new Promise((resolve) => child.once('exit', resolve));
  return `${await text(child.stderr)}${await exit}`;
}

it('a node starts with ulimit -n 256', async () => {
  const words = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', process.execPath, PROGRAM];
  const child = spawn('sh', [...words, '--port', '0'], { cwd: root });
  const [error, closed] = [text(child.stderr), once(child, 'close')];
  let log = '';
  child.stdout.on('data', (chunk) => {
    log += chunk;
    if (log.includes('leader in term') && !child.killed) child.kill();
  });
  expect([await error, await closed]).toEqual(['', [0, null]]);
  expect(log).toContain('leader in term');
});

const HELP = 'see "dle-server --help"';

it.each([
  [['--port', '80x'], `--port must be a whole number from 0 to 65535, not '80x'; ${HELP}`],
  [['--peers', 'a:1', '--peers', 'b:1'], `--peers is given 2 times; ${HELP}`],
  [['--prot', '80'], 'unknown option --prot; did you mean --port?'],
  [['--port'], `--port needs a value; ${HELP}`],
  [
    ['--peers', 'localhost'],
    `--peers: 'localhost' is not an address: write host:port, such as localhost:9001; ${HELP}`,
  ],
])('dle-server %j says in one line what is wrong', async (words, line) => {
  expect(await refusal(...words)).toBe(`dle-server: ${line}\n2`);
});

it.each([
  ['its address', ['--host', '192.0.2.1', '--insecure'], "'192.0.2.1' is not an address of this"],
  [
    'its address for health checks',
    ['--http', '192.0.2.1:9101', '--insecure'],
    "'192.0.2.1' is not an address of",
  ],
  ['a file of secrets', ['--admin-token-file', 'none'], '--admin-token-file: ENOENT'],
])(
  'without %s, a node ends with a code after which the service starts again',
  async (_, words, line) => {
    const [port] = await freePorts(1);
    const said = await refusal('--port', `${port}`, ...words);
    expect(said).toContain(line);
    expect(said).toMatch(/\n1$/);
    expect(readFileSync(UNIT, 'utf8')).toMatch(
      /^Restart=on-failure\n(.*\n)?RestartPreventExitStatus=2$/m,
    );
  },
);

it.each(['help', '--help', '-h'])('dle-server %s only shows the help', async (word) => {
  const [port] = await freePorts(1);
  expect(await refusal('--port', `${port}`, word)).toBe('0');
  expect(readdirSync(root)).toEqual([]);
});

it('a second dle-server reports the directory or port that the first one uses', async () => {
  const [port] = await freePorts(1);
  const first = await createNode({ port: port!, dataDir: root });
  const advice = 'a second node on this machine needs an --id and a --port of its own';
  expect(await refusal('--port', `${port}`, '--data-dir', '.')).toBe(
    `dle-server: DLE_LOCKED: ${root}/node-1 is in use by process ${process.pid} on ${hostname()}; ` +
      "one process at a time can open it, unless all use open() of the package 'dle': " +
      `stop that one, or choose another directory; ${advice}\n1`,
  );
  expect(await refusal('--port', `${port}`, '--id', '2')).toBe(
    `dle-server: DLE_ADDRESS_IN_USE: another process listens on 127.0.0.1:${port} already: stop ` +
      `it, or choose another port; ${advice}\n1`,
  );
  await first.close();
});

it('the error names a file that is in the place of the data directory once', async () => {
  writeFileSync(join(root, 'data'), '');
  expect(await refusal()).toBe(
    `dle-server: DLE_IO: cannot make ${root}/data/node-1: a part of this path is a file, not a ` +
      'directory: choose another path (ENOTDIR)\n1',
  );
});

/**
 * Runs a node in a terminal that is 70 columns wide, and presses Ctrl-C after `last` was printed.
 * Returns what the terminal shows.
 */
async function atTerminal(words: string, last?: string): Promise<string[]> {
  const command = `stty cols 70; exec '${process.execPath}' '${PROGRAM}' ${words}`;
  const terminal = spawn('script', ['-qec', command, '/dev/null'], { cwd: root });
  let said = '';
  for await (const chunk of terminal.stdout) {
    said += chunk;
    if (last !== undefined && said.includes(last)) {
      terminal.stdin.write('\x03');
      last = undefined;
    }
  }
  return stripVTControlCharacters(said).trimEnd().split('\r\n');
}

it('at a terminal, a node prints its address and the next step, and logs readable lines', async () => {
  const [port] = await freePorts(1);
  const lines = await atTerminal(`--port ${port}`, 'leader in term');
  expect(lines).toContain(
    `dle node 1 listens on 127.0.0.1:${port}, data in ./data/node-1; ` +
      `try: npx dle put greeting hello --endpoints 127.0.0.1:${port}`,
  );
  const times = lines.flatMap((line) => /^(?:\^C)?\d\d:\d\d:\d\d (.*)/.exec(line)?.[1] ?? []);
  expect(times).toEqual([
    expect.stringContaining(`the data is in ${root}/data/node-1; with `),
    `listening on 127.0.0.1:${port}`,
    expect.stringMatching(/^in cluster /),
    expect.stringMatching(/^leader in term /),
    'stopping',
    'stopped',
  ]);
});

it('at a terminal, an error is shown once, and the help fits into the width', async () => {
  expect(await atTerminal('--port 80x')).toEqual([
    `dle-server: --port must be a whole number from 0 to 65535, not '80x'; ${HELP}`,
  ]);
  const help = await atTerminal('-h');
  expect(help.join('\n')).toContain('Runs one node of a dle cluster.');
  expect(Math.max(...help.map((line) => line.length))).toBeLessThanOrEqual(70);
});
