import { type SpawnSyncOptions, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { temporaryFolder } from '@dle/common/test-support';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { START_FLAGS } from '../../src/cli/start-flags.js';
import { freePorts } from '../../src/testing/process-cluster.js';

const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const folder = temporaryFolder(afterAll);

const REPORT =
  'console.log(JSON.stringify([process.pid, process.execArgv, process.argv.slice(2)]))';

/** Runs a program that only restarts itself. Returns the flags of Node that it ends with. */
function flagsAfterStart(
  options: SpawnSyncOptions,
  flags: string[] = [],
  { name = 'dle-server.js', before = '' } = {},
) {
  const program = join(folder, name);
  const module = JSON.stringify(pathOf('../../dist/cli/start-flags.js'));
  writeFileSync(program, `${before}; require(${module}).restartWithStartFlags(); ${REPORT}`);
  const words = [...flags, program, '--id', 'two words'];
  const ended = spawnSync(process.execPath, words, { env: {}, timeout: 20_000, ...options });
  expect(ended.status, String(ended.stderr)).toBe(0);
  const [pid, execArgv, argv] = JSON.parse(String(ended.stdout));
  expect([pid, argv]).toEqual([ended.pid, ['--id', 'two words']]);
  return execArgv;
}

describe.runIf(process.platform === 'linux' && 'execve' in process)('the restart', () => {
  /** Starts a node, and returns the flags that it runs with, and what it logs about them. */
  async function startServer(flags: string[]) {
    const data = mkdtempSync(join(folder, 'data-'));
    const words = [...flags, pathOf('../../bin/dle-server.js'), '--data-dir', data];
    const port = `${(await freePorts(1))[0]}`;
    const child = spawn(process.execPath, [...words, '--port', port], { env: {} });
    const exited = once(child, 'exit');
    try {
      const said: string[] = [];
      for await (const line of createInterface(child.stdout)) {
        if (line.includes('NODE_OPTIONS')) said.push(JSON.parse(line).msg);
        if (line.includes('listening on')) break;
      }
      const running = readFileSync(`/proc/${child.pid}/cmdline`, 'utf8').split('\0');
      return { flags: running.slice(1, -6), said, stderr: child.stderr.read() };
    } finally {
      child.kill('SIGKILL');
      await exited;
    }
  }

  it('gives dle-server a small young generation, and prints nothing', {
    tags: 'long',
  }, async () => {
    expect(await startServer([])).toEqual({ flags: START_FLAGS, said: [], stderr: null });
  });

  it('is skipped with one log line that names the missing flags', { tags: 'long' }, async () => {
    const flags = ['--v8-pool-size=2', '--require', 'node:os'];
    const said = [expect.stringContaining('"--max-semi-space-size=8 --expose-gc" to NODE_OPTIONS')];
    expect(await startServer(flags)).toEqual({ flags, said, stderr: null });
  });

  it('keeps the pid, the arguments and the other flags', () => {
    const flags = ['--max-old-space-size=300'];
    expect(flagsAfterStart({}, flags)).toEqual([...START_FLAGS, ...flags]);
  });

  it("leaves the user's own size alone", () => {
    const flags = ['--max_semi_space_size=32'];
    const others = START_FLAGS.slice(1);
    expect(flagsAfterStart({}, flags)).toEqual([...others, ...flags]);
    expect(flagsAfterStart({ env: { NODE_OPTIONS: '--max-semi-space-size=32' } })).toEqual(others);
    expect(flagsAfterStart({ env: { DLE_V8_FLAGS: '0' } })).toEqual([]);
  });

  it("leaves the user's own number of threads alone", () => {
    const env = { NODE_OPTIONS: '--v8-pool-size=3' };
    expect(flagsAfterStart({ env })).toEqual(['--max-semi-space-size=8', '--expose-gc']);
  });

  it("does not override the user's --no-expose-gc", () => {
    const env = { NODE_OPTIONS: '--no-expose-gc' };
    expect(flagsAfterStart({ env })).toEqual(START_FLAGS.slice(0, 2));
  });

  it.each([
    ['is gone', join(folder, 'missing')],
    ['may not be run', fileURLToPath(import.meta.url)],
    ['is another program', '/bin/true'],
  ])('does not end the process if the file of Node %s', (_, path) => {
    const before = `process.execPath = ${JSON.stringify(path)}`;
    expect(flagsAfterStart({}, [], { before })).toEqual([]);
  });

  it('does not wait for a pipe that was read already', () => {
    const pipe = join(folder, 'pipe');
    spawnSync('sh', ['-c', 'mkfifo "$0"', pipe]);
    const writer = spawn('sh', ['-c', 'echo A=1 > "$0"', pipe]);
    onTestFinished(() => void writer.kill());
    const flags = [`--env-file=${pipe}`];
    expect(flagsAfterStart({}, flags)).toEqual(flags);
    const before = `process.env.NODE_EXTRA_CA_CERTS = ${JSON.stringify(pipe)}`;
    expect(flagsAfterStart({}, [], { before })).toEqual([]);
  });

  it('does not run a preloaded module twice', () => {
    const preload = join(folder, 'once.cjs');
    writeFileSync(preload, "require('node:fs').mkdirSync(__filename + '.ran')");
    expect(flagsAfterStart({ env: { NODE_OPTIONS: `--require ${preload}` } })).toEqual([]);
  });

  it('is left out if it would close an inherited file or socket', () => {
    const file = openSync(join(folder, 'lock'), 'w');
    onTestFinished(() => closeSync(file));
    for (const inherited of [file, 'pipe'] as const) {
      expect(flagsAfterStart({ stdio: ['ignore', 'pipe', 'pipe', inherited] })).toEqual([]);
    }
  });

  it('is left out in another program', () => {
    expect(flagsAfterStart({}, [], { name: 'application.js' })).toEqual([]);
  });

  it("is left out under Node's permission model", () => {
    const flags = ['--permission', '--allow-fs-read=*'];
    expect(flagsAfterStart({}, flags)).toEqual(flags);
  });
});

it.each(['deploy/Dockerfile', 'deploy/dle.service', 'apps/dle/src/up/nodes.ts'])(
  '%s starts a node with the same flags',
  (path) => {
    const text = readFileSync(pathOf(`../../../../${path}`), 'utf8');
    expect(/(?:NODE_OPTIONS|START_FLAGS)\W+(--[\w= -]+)/.exec(text)?.[1]).toBe(
      START_FLAGS.join(' '),
    );
  },
);
