import { type SpawnSyncOptions, spawnSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { START_FLAGS } from '../../src/cli/start-flags.js';

const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'dle-young-'));
afterAll(() => rmSync(folder, { recursive: true }));

const REPORT =
  'console.log(JSON.stringify([process.pid, process.execArgv, process.argv.slice(2)]))';

/** Runs a program that only restarts itself. Returns the flags of Node that it ends with. */
function flagsAfterStart(options: SpawnSyncOptions, flags: string[] = [], name = 'dle-server.js') {
  const program = join(folder, name);
  const module = JSON.stringify(pathOf('../../dist/cli/start-flags.js'));
  writeFileSync(program, `require(${module}).restartWithStartFlags(); ${REPORT}`);
  const words = [...flags, program, '--id', 'two words'];
  const ended = spawnSync(process.execPath, words, { env: {}, ...options });
  expect(ended.status, String(ended.stderr)).toBe(0);
  const [pid, execArgv, argv] = JSON.parse(String(ended.stdout));
  expect([pid, argv]).toEqual([ended.pid, ['--id', 'two words']]);
  return execArgv;
}

describe.runIf(process.platform === 'linux' && 'execve' in process)('the restart', () => {
  it('gives dle-server a small young generation, and prints nothing', { tags: 'long' }, () => {
    const spy = join(folder, 'spy.cjs');
    writeFileSync(spy, `process.on('exit', () => ${REPORT})`);
    const words = ['--require', spy, pathOf('../../bin/dle-server.js'), '--version'];
    const { stdout, stderr } = spawnSync(process.execPath, words, { env: {}, encoding: 'utf8' });
    expect(stderr).toBe('');
    expect(JSON.parse(stdout.split('\n')[1]!)[1]).toEqual([...START_FLAGS, '--require', spy]);
  });

  it('keeps the pid, the arguments and the other flags', () => {
    const flags = ['--max-old-space-size=300'];
    expect(flagsAfterStart({}, flags)).toEqual([...START_FLAGS, ...flags]);
  });

  it("leaves the user's own size alone", () => {
    const flags = ['--max_semi_space_size=32'];
    expect(flagsAfterStart({}, flags)).toEqual(flags);
    expect(flagsAfterStart({ env: { NODE_OPTIONS: '--max-semi-space-size=32' } })).toEqual([]);
    expect(flagsAfterStart({ env: { DLE_V8_FLAGS: '0' } })).toEqual([]);
  });

  it("leaves the user's own number of threads alone", () => {
    const env = { NODE_OPTIONS: '--v8-pool-size=3' };
    expect(flagsAfterStart({ env })).toEqual(['--max-semi-space-size=8', '--expose-gc']);
  });

  it('is left out if it would close an inherited file or socket', () => {
    const file = openSync(join(folder, 'lock'), 'w');
    onTestFinished(() => closeSync(file));
    for (const inherited of [file, 'pipe'] as const) {
      expect(flagsAfterStart({ stdio: ['ignore', 'pipe', 'pipe', inherited] })).toEqual([]);
    }
  });

  it('is left out in another program', () => {
    expect(flagsAfterStart({}, [], 'application.js')).toEqual([]);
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
