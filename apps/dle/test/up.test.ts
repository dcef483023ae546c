// @module-tag long

/** Runs the command as users do, with real nodes, free ports and new directories. */
import { type ChildProcessByStdio, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { Client } from '@dle/client';
import { freePorts } from '@dle/server/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { lastLine } from '../src/up/nodes.js';
import { isOlder, type RunningProcess, runningNodes } from '../src/up/processes.js';

/** Time limit for start, election and stop on a busy machine, in milliseconds. */
const TIMEOUT_MS = 120_000;
const DLE = join(import.meta.dirname, '../bin/dle.js');
const SCRIPT = join(import.meta.dirname, '../../../scripts/run_cluster.sh');

const SERVER = fileURLToPath(new URL('../bin/dle-server.js', import.meta.resolve('@dle/server')));

type Three = [RunningProcess, RunningProcess, RunningProcess];
type Program = ChildProcessByStdio<null, Readable, Readable>;

/** Creates a data directory. Stops its nodes at the end of the test. */
function makeDataDir(): string {
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-up-'));
  onTestFinished(async () => {
    await dle('up', '--stop', '--data-dir', dataDir);
    rmSync(dataDir, { recursive: true });
  });
  return dataDir;
}

/** Returns the first of several free, consecutive ports. */
async function firstOfFreePorts(nodes: number): Promise<string> {
  for (;;) {
    const ports = await freePorts(nodes);
    if (ports.every((port, at) => port === ports[0]! + at)) return String(ports[0]);
  }
}

function start(program: string, ...words: readonly string[]): Program {
  return spawn(program, words, { stdio: ['ignore', 'pipe', 'pipe'] });
}

function dle(...words: readonly string[]) {
  return result(start(DLE, ...words));
}

/** Runs an idempotent command again if an election has left its outcome unknown. */
async function untilKnown(...words: readonly string[]) {
  for (;;) {
    const ended = await dle(...words);
    if (!ended.error.includes('DLE_OUTCOME_UNKNOWN')) return ended;
  }
}

/** Ends a process that another one has started. */
async function end({ pid, isRunning }: RunningProcess, signal: NodeJS.Signals): Promise<void> {
  process.kill(pid, signal);
  await expect.poll(isRunning, { timeout: TIMEOUT_MS }).toBe(false);
}

async function result(child: Program) {
  const [out, error, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ]);
  return { out, error, code };
}

it('dle up --help lists every option', async () => {
  const { out, code } = await dle('up', '--help');
  expect(await dle('help', 'up')).toMatchObject({ out, code });
  for (const option of [
    '--nodes',
    '--base-port',
    '--redis-port',
    '--data-dir',
    '--detach',
    '--stop',
  ]) {
    expect(out).toContain(option);
  }
  expect(out).not.toContain('--endpoints');
  expect(code).toBe(0);
});

it.each([
  [['--node', '3'], 'did you mean --nodes?'],
  [['--nodes', '0'], '--nodes must be a whole number from 1 to 7'],
  [['--nodes', '8'], '--nodes must be a whole number from 1 to 7'],
  [['--base-port', '9001x'], '--base-port must be a whole number'],
  [['extra'], 'unexpected argument extra'],
  [['--stop', '--nodes', '3'], 'stop and nodes'],
])('refuses %j, starts nothing and exits with 2', async (words, complaint) => {
  const dataDir = makeDataDir();
  const { error, code } = await dle('up', '--data-dir', dataDir, ...words);
  expect(error).toContain(complaint);
  expect(code).toBe(2);
  expect(existsSync(join(dataDir, 'cluster.json'))).toBe(false);
});

it(
  'run_cluster.sh passes its options on to dle up',
  async () => {
    const dataDir = makeDataDir();
    const { out, code } = await result(start(SCRIPT, '--stop', '--data-dir', dataDir));
    expect(out).toContain(`Nothing runs on ${dataDir}`);
    expect(code).toBe(0);
  },
  TIMEOUT_MS,
);

it(
  'dle up --detach leaves the nodes running, and a later start finds the data and the ports',
  async () => {
    const dataDir = makeDataDir();
    const port = await firstOfFreePorts(3);
    const here = ['--data-dir', dataDir];
    const at = (offset: number) => ['--endpoints', `127.0.0.1:${Number(port) + offset}`];
    const first = await dle('up', '--detach', '--base-port', port, ...here);
    expect(first).toMatchObject({ code: 0, error: '' });
    expect(first.out.match(/127\.0\.0\.1:\d+ {2}(leader|follower)/g)).toHaveLength(3);
    expect(first.out.match(/ {2}leader$/gm)).toHaveLength(1);
    expect(await untilKnown('put', 'greeting', 'hello', ...at(2))).toMatchObject({ code: 0 });
    const [, console] = /^Look at it: (http:.*)$/m.exec(first.out)!;
    expect(await (await fetch(console!)).text()).toContain('console.js');

    const second = await dle('up', ...here);
    expect(second).toMatchObject({ code: 1, error: expect.stringContaining('is in use by') });
    const nodes = await runningNodes(dataDir);
    expect(nodes).toHaveLength(3);
    const listed = readFileSync(join(dataDir, 'cluster.pids'), 'utf8').trim().split('\n');
    expect(listed.map((line) => JSON.parse(line))).toMatchObject(
      nodes.map(({ name, pid }) => ({ name, pid })),
    );

    expect(await dle('up', '--stop', ...here)).toMatchObject({ code: 0 });
    expect(await runningNodes(dataDir)).toEqual([]);

    const other = await dle('up', '--detach', '--nodes', '5', ...here);
    expect(other).toMatchObject({ code: 1, error: expect.stringContaining('has 3 nodes from') });

    expect(await dle('up', '--detach', ...here)).toMatchObject({ code: 0 });
    expect(await dle('get', 'greeting', ...at(1))).toMatchObject({ out: 'hello' });
  },
  TIMEOUT_MS,
);

it(
  'dle up starts only the nodes that are missing, and dle status names this command',
  async () => {
    const dataDir = makeDataDir();
    const port = Number(await firstOfFreePorts(3));
    const here = ['--data-dir', dataDir];
    await dle('up', '--detach', '--base-port', String(port), ...here);
    const nodes = async () => (await runningNodes(dataDir)) as Three;
    const [first, second, third] = await nodes();
    await end(second, 'SIGKILL');

    const status = ['status', '--endpoints', `127.0.0.1:${port}`];
    const { out } = await dle(...status);
    const advice = `does not answer. Start it again: npx dle up --detach --data-dir ${dataDir}\n`;
    expect(out).toContain(`Node 2 at 127.0.0.1:${port + 1} ${advice}`);
    expect(out).toMatch(new RegExp(`^1 .* ${first.pid}$`, 'm'));

    // Returns, because the other nodes run in the background.
    const again = await dle('up', ...here);
    expect(again).toMatchObject({ code: 0, error: '' });
    expect(again.out).toContain(`Processes: node 1 (pid ${first.pid}), node 2 (pid `);
    const [one, two, three] = await nodes();
    expect(two.pid).not.toBe(second.pid);
    expect([one.pid, three.pid]).toEqual([first.pid, third.pid]);

    // A paused node is stopped as well, but not one that was started by hand.
    await end(two, 'SIGTERM');
    const words = ['--id', '2', '--port', String(port + 1), ...here];
    const byHand = start(SERVER, ...words);
    onTestFinished(() => void byHand.kill('SIGKILL'));
    byHand.stdout.resume();
    await expect.poll(nodes, { timeout: TIMEOUT_MS }).toHaveLength(3);
    process.kill(third.pid, 'SIGSTOP');
    expect((await dle('up', '--detach', ...here)).out).toContain(`"kill -CONT ${third.pid}"`);
    const stopped = await dle('up', '--stop', ...here);
    expect(stopped).toMatchObject({ out: 'Stopped node 1, node 3.\n', code: 1 });
    expect(stopped.error).toContain(`still in use by node 2 (pid ${byHand.pid})`);
    expect(await nodes()).toMatchObject([{ pid: byHand.pid }]);
    await end((await nodes())[0], 'SIGTERM');
  },
  TIMEOUT_MS,
);

it('dle up reports a replaced node, and does not start the new one', {
  tags: 'release',
  timeout: TIMEOUT_MS,
}, async () => {
  const dataDir = makeDataDir();
  const port = Number(await firstOfFreePorts(4));
  const at = (offset: number) => `127.0.0.1:${port + offset}`;
  const up = ['up', '--detach', '--data-dir', dataDir];
  expect(await dle(...up, '--base-port', String(port))).toMatchObject({ code: 0 });
  const words = ['--id', '4', '--port', String(port + 3), '--join', '--data-dir', dataDir];
  const added = start(SERVER, ...words);
  onTestFinished(() => void added.kill());
  const ended = result(added);
  // The leader waits only two seconds for a new node.
  await using newcomer = new Client(at(3));
  await newcomer.status(at(3), { timeoutMs: TIMEOUT_MS });
  const replaced = await untilKnown('member', 'replace', '2', `4@${at(3)}`, '--endpoints', at(0));
  expect(replaced.code, replaced.error).toBe(0);
  // The old node may not know that it was replaced. It is not started beside the others.
  const old = (await runningNodes(dataDir)).find(({ name }) => name === 'node 2')!;
  await end(old, 'SIGKILL');
  expect((await dle(...up)).out).toContain(`  node 2  ${at(1)}  removed from the cluster\n`);
  expect((await runningNodes(dataDir)).map(({ name }) => name)).not.toContain('node 2');
  added.kill('SIGTERM');
  await ended;
  await dle('up', '--stop', '--data-dir', dataDir);

  const { out } = await dle(...up);
  expect(out).toContain(`  node 2  ${at(1)}  removed from the cluster\n`);
  expect(out).toContain(`  node 4  ${at(3)}  added later: start it with dle-server\n`);
});

/** Starts one node, and returns when `dle up` waits for Ctrl-C. */
async function startInForeground(dataDir: string) {
  const port = await firstOfFreePorts(1);
  const up = start(DLE, 'up', '--nodes', '1', '--base-port', port, '--data-dir', dataDir);
  const ended = result(up);
  for (let said = ''; !said.includes('Ctrl-C stops it.');) {
    const [chunk] = await once(up.stdout, 'data');
    said += chunk;
  }
  const nodes = await runningNodes(dataDir);
  expect(nodes).toHaveLength(1);
  return { up, ended, nodes };
}

it(
  'dle up stops the nodes at Ctrl-C',
  async () => {
    const { up, ended, nodes } = await startInForeground(makeDataDir());
    up.kill('SIGINT');
    expect(await ended).toMatchObject({ code: 0, error: '' });
    expect(nodes.filter((node) => node.isRunning())).toEqual([]);
  },
  TIMEOUT_MS,
);

it(
  'dle up --stop also ends the dle up that waits for Ctrl-C, or that has just begun',
  async () => {
    const dataDir = makeDataDir();
    const { ended, nodes } = await startInForeground(dataDir);
    const stopped = await dle('up', '--stop', '--data-dir', dataDir);
    expect(stopped).toMatchObject({ out: 'Stopped node 1.\n', error: '' });
    expect(nodes.filter((node) => node.isRunning())).toEqual([]);
    expect(await ended).toMatchObject({ code: 0, error: '' });

    const again = result(start(DLE, 'up', '--data-dir', dataDir));
    const lock = () => existsSync(join(dataDir, 'lock'));
    await expect.poll(lock, { timeout: TIMEOUT_MS, interval: 1 }).toBe(true);
    expect(await dle('up', '--stop', '--data-dir', dataDir)).toMatchObject({ code: 0 });
    await again;
    expect(await runningNodes(dataDir)).toEqual([]);
  },
  TIMEOUT_MS,
);

it('dle up names a port that is in use, and starts no node', async () => {
  const dataDir = makeDataDir();
  const port = await firstOfFreePorts(3);
  const taken = Number(port) + 1;
  const server = createServer().listen(taken, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { error, code } = await dle('up', '--base-port', port, '--data-dir', dataDir);
  expect(error).toContain(`another process listens on 127.0.0.1:${taken}: stop it,`);
  expect(error.trimEnd()).not.toContain('\n');
  expect(code).toBe(1);
  expect(existsSync(join(dataDir, 'lock'))).toBe(false);
  expect(existsSync(join(dataDir, 'cluster.json'))).toBe(false);
});

it(
  'dle up reports a node that fails to start, with the end of its log, and stops the others',
  async () => {
    const dataDir = makeDataDir();
    const port = await firstOfFreePorts(3);
    writeFileSync(join(dataDir, 'node-2'), 'where its directory should be');
    const { error, code } = await dle('up', '--base-port', port, '--data-dir', dataDir);
    expect(error).toMatch(/node 2 exited during startup: dle-server: DLE_/);
    expect(error).toContain(join(dataDir, 'node-2.log'));
    expect(error.trimEnd()).not.toContain('\n');
    expect(code).toBe(1);
    expect(await runningNodes(dataDir)).toEqual([]);
  },
  TIMEOUT_MS,
);

it(
  'dle up opens Redis ports, refuses taken ones, and opens them again at the next start',
  async () => {
    const dataDir = makeDataDir();
    const [basePort, redisPort] = [await firstOfFreePorts(2), Number(await firstOfFreePorts(2))];
    const up = (...words: string[]) => dle('up', '--detach', '--data-dir', dataDir, ...words);
    const first = ['--nodes', '2', '--base-port', basePort, '--redis-port'];
    expect((await up(...first, `${Number(basePort) + 1}`)).error).toContain('another --redis-port');
    const other = createServer().listen(redisPort + 1, '127.0.0.1');
    await once(other, 'listening');
    const refused = await up(...first, `${redisPort}`);
    await once(other.close(), 'close');
    expect(refused.error).toMatch(
      `listens on 127.0.0.1:${redisPort + 1}: stop it, or choose another --redis-port`,
    );
    expect(await runningNodes(dataDir)).toEqual([]);

    expect((await up(...first, `${redisPort}`)).out).toContain(`Redis 127.0.0.1:${redisPort + 1}`);
    expect((await up('--redis-port', '0')).error).toContain('cannot change while nodes run');
    await end((await runningNodes(dataDir))[1]!, 'SIGKILL');
    expect((await up()).code).toBe(0);
    const socket = connect(redisPort + 1, '127.0.0.1');
    socket.write('PING\r\n');
    const [reply] = await once(socket, 'data');
    socket.destroy();
    expect(`${reply}`).toBe('+PONG\r\n');
  },
  TIMEOUT_MS,
);

it(
  'a refused dle up ends no application, and starts no cluster on foreign data',
  async () => {
    const dataDir = makeDataDir();
    const program = `await (await import('${import.meta.resolve('@dle/dle')}')).open(process.argv[1]);
    setInterval(console.log, 20);`;
    const application = start(process.execPath, '--input-type=module', '-e', program, dataDir);
    onTestFinished(() => void application.kill('SIGKILL'));
    await once(application.stdout, 'data');
    const up = (word: string) => dle('up', word, '--data-dir', dataDir);
    expect((await up('--detach')).error).toContain('is the database of an application');
    expect((await up('--stop')).error).toContain('stops only what it has started');
    const [holder] = await runningNodes(dataDir);
    expect(holder?.pid).toBe(application.pid);
    await end(holder!, 'SIGKILL');
    // A restored directory has a node, and nothing of an application.
    rmSync(join(dataDir, 'node-1', 'open'), { recursive: true });
    expect(await up('--detach')).toMatchObject({
      code: 1,
      error: expect.stringContaining('--join'),
    });
    expect(readdirSync(dataDir)).toEqual(['.gitignore', 'node-1']);
  },
  TIMEOUT_MS,
);

it('a refused dle up leaves no folder', async () => {
  const parent = makeDataDir();
  const words = ['up', '--redis-redeliver', 'queue:', '--data-dir', join(parent, 'new/data')];
  expect((await dle(...words)).error).toContain('needs --redis-port');
  expect(readdirSync(parent)).toEqual([]);
});

it(
  'a dle up whose nodes refuse to start leaves no file, and changes no setting',
  async () => {
    const dataDir = makeDataDir();
    const port = await firstOfFreePorts(2);
    const up = (...words: string[]) => dle('up', '--nodes', '1', '--base-port', port, ...words);
    expect((await up('--detach', '--data-dir', dataDir)).code).toBe(0);
    await dle('up', '--stop', '--data-dir', dataDir);
    const folder = join(dataDir, 'node-1');
    const names = readdirSync(folder);
    for (const inside of [folder, join(folder, 'more/data')]) {
      const { error, code } = await up('--data-dir', inside);
      expect(error).toContain(`${folder} is the folder of a node`);
      expect(error).not.toContain('node-1.log');
      expect([code, readdirSync(folder)]).toEqual([1, names]);
    }
    const layout = readFileSync(join(dataDir, 'cluster.json'), 'utf8');
    rmSync(folder, { recursive: true });
    writeFileSync(folder, 'where its directory should be');
    expect((await up('--redis-port', `${Number(port) + 1}`, '--data-dir', dataDir)).code).toBe(1);
    expect(readFileSync(join(dataDir, 'cluster.json'), 'utf8')).toBe(layout);
  },
  TIMEOUT_MS,
);

it('dle up starts a node and a cluster that have tokens, with and without one', {
  tags: 'release',
  timeout: TIMEOUT_MS,
}, async () => {
  const dataDir = makeDataDir();
  const port = await firstOfFreePorts(3);
  const up = ['up', '--detach', '--data-dir', dataDir];
  const at = ['--endpoints', `127.0.0.1:${port}`];
  await dle(...up, '--base-port', port);
  const file = join(dataDir, 'admin.token');
  writeFileSync(file, (await dle('token', 'create', '--role', 'admin', ...at)).out);
  const token = ['--token-file', file];
  for (const [given, state] of [
    [[], /ready$/m],
    [token, /leader$/m],
  ] as const) {
    await end((await runningNodes(dataDir))[1]!, 'SIGKILL');
    expect(await dle(...up, ...given)).toMatchObject({
      code: 0,
      out: expect.stringMatching(state),
    });
    expect(await runningNodes(dataDir)).toHaveLength(3);
  }
  await dle('up', '--stop', '--data-dir', dataDir);
  expect(await dle(...up)).toMatchObject({ code: 0, out: expect.stringContaining('Look at it') });
  expect(await untilKnown('put', 'k', 'v', ...at, ...token)).toMatchObject({ code: 0 });
});

it('lastLine skips empty lines and the version of Node', () => {
  expect(lastLine('first\nlast\n\n')).toBe('last');
  expect(lastLine('Error: why\n\nNode.js v20.20.2\n')).toBe('Error: why');
  expect(lastLine('')).toBe('(nothing)');
});

it.runIf(spawnSync('ps').status === 0)(
  'a process is older than a file that it has written (needs ps)',
  () => {
    const file = join(makeDataDir(), 'file');
    writeFileSync(file, '');
    expect(isOlder(process.pid, file)).toBe(true);
    expect(isOlder(2 ** 22 + 1, file)).toBe(false);
    utimesSync(file, 0, 0);
    expect(isOlder(process.pid, file)).toBe(false);
  },
);
