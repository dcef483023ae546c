// @module-tag long

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { systemClock } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { FaultProxy } from '@dle/net/testing';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { DLE } from '../support/dle-command.js';
import { PATIENCE_MS } from '../support/eventually.js';
import { lock, startNode } from './lock-node.js';

/** The terminal of a test. */
const HAS_SCRIPT = spawnSync('script', ['--version']).status === 0;
const CTRL_C = '\x03';
const HIDDEN_JOBS = 4;

/**
 * A script that hides four processes with `job` from a signal to its first process: a child, a part
 * of a pipe, a grandchild, and a process whose parent has ended.
 */
function hidden(job: string): string {
  return `sh -c '${job} &'; sh -c '${job} & wait' & ${job} | cat & ${job}; true`;
}

interface Job {
  /** A command line that runs the job. */
  readonly line: string;
  /** A command line that prints `alone`, or `overlap` if the job still runs. */
  readonly check: string;
}

/** `onSignal`: what the job does when it is asked to end. */
function newJob(onSignal: string): Job {
  const directory = temporaryFolder(onTestFinished);
  const [script, notes] = [join(directory, 'job.sh'), join(directory, 'notes')];
  const work = `echo up; while [ -d ${directory} ]; do echo x >> ${notes}; sleep 0.05; done`;
  writeFileSync(script, `trap '${onSignal}' TERM INT HUP\n${work}\n`);
  const size = `$(wc -c < ${notes})`;
  const check = `a=${size}; sleep 0.5; if [ $a = ${size} ]; then echo alone; else echo overlap; fi`;
  return { line: `sh ${script}`, check };
}

/** Starts `dle lock` in a terminal of its own. */
function lockInTerminal(address: string, name: string, script: string): ChildProcess {
  const quoted = script.replaceAll("'", "'\\''");
  const line = `node '${DLE}' lock ${name} --endpoints ${address} -- sh -c '${quoted}'`;
  return spawn('script', ['-qec', line, '/dev/null'], { stdio: ['pipe', 'pipe', 'inherit'] });
}

/** Starts `dle lock`, and does not read its errors. */
function lockUnread(address: string, words: string, script: string): ChildProcess {
  const options = ['lock', ...words.split(' '), '--endpoints', address, '--', 'sh', '-c', script];
  return spawn(process.execPath, [DLE, ...options], { stdio: ['ignore', 'pipe', 'pipe'] });
}

/** Resolves when the child has printed `expected` so many times. Fails if it ends before. */
function text(child: ChildProcess, expected: string, times = 1): Promise<void> {
  let seen = '';
  return new Promise((resolve, reject) => {
    child.stdout!.on('data', (chunk) => {
      seen += String(chunk);
      if (seen.split(expected).length > times) resolve();
    });
    child.on('close', () => reject(new Error(`ended without "${expected}": ${seen}`)));
  });
}

it('no process of a command runs when another machine gets the lock, whatever it does with SIGTERM', async () => {
  let network: FaultProxy | undefined;
  let far = '';
  const front = async (_: number, port: number): Promise<string> => {
    network = new FaultProxy({ clock: systemClock }, { target: `127.0.0.1:${port}` });
    far = await network.listen();
    return far;
  };
  const cluster = await ProcessCluster.create({ nodes: 1, front });
  onTestFinished(async () => {
    await cluster.destroy();
    await network?.close();
  });
  cluster.startAll();
  await cluster.leader(PATIENCE_MS);
  const jobs = HAS_SCRIPT ? [newJob(''), newJob('')] : [newJob('')];
  const firsts = jobs.map(({ line }, at) => {
    if (at === 1) return lockInTerminal(far, `${at} --ttl 5s`, hidden(line));
    // Nobody reads the errors of `dle lock`, so its own messages cannot be written either.
    return lockUnread(far, `${at} --ttl 5s`, `yes >&2 & ${hidden(line)}`);
  });
  const ends = firsts.map((child) => once(child, 'exit'));
  await Promise.all(firsts.map((child) => text(child, 'up')));
  const { address: near } = cluster.server(1);
  const seconds = jobs.map(({ check }, at) => lock(near, `${at}`, check).result);
  network!.refuse(true);
  network!.cut();
  const answers = (await Promise.all(seconds)).map(({ stdout }) => stdout.toString());
  expect(answers).toEqual(jobs.map(() => 'alone\n'));
  for (const { stderr } of firsts) stderr?.resume();
  expect((await Promise.all(ends)).map(([code]) => code)).toEqual(jobs.map(() => 125));
});

it.each(['SIGKILL', 'SIGSTOP'] as const)(
  'no process of a command runs when another machine gets the lock after a %s of dle lock',
  async (signal) => {
    const node = await startNode();
    const job = newJob('');
    const first = lock(node.address, 'key --ttl 5s', hidden(job.line));
    await text(first.child, 'up');
    // Starting another process could take longer than the lock lasts.
    await using client = new Client(node.address);
    first.child.kill(signal);
    const early = client.lock('key', { timeoutMs: 100 });
    await expect(early).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
    const second = await lock(node.address, 'key', job.check).result;
    expect(second.stdout.toString()).toBe('alone\n');
    first.child.kill('SIGCONT');
    const { exitCode } = await first.result;
    if (signal === 'SIGSTOP') expect(exitCode).toBe(125);
  },
);

it('dle lock keeps the lock until all processes of its command have ended after a SIGTERM', async () => {
  const node = await startNode();
  const job = newJob('sleep 1; exit');
  const first = lock(node.address, 'stop', hidden(job.line));
  await text(first.child, 'up');
  const second = lock(node.address, 'stop', job.check);
  first.child.kill('SIGTERM');
  expect((await second.result).stdout.toString()).toBe('alone\n');
  expect((await first.result).exitCode).toBe(143);
});

it.skipIf(!HAS_SCRIPT)(
  'Ctrl-C ends all processes of a command before its lock is free (needs the program script)',
  async () => {
    const node = await startNode();
    const job = newJob('sleep 1; exit');
    const first = lockInTerminal(node.address, 'key', hidden(job.line));
    const ended = once(first, 'exit');
    // A shell that is about to start a program puts a Ctrl-C off until that program has ended.
    await text(first, 'up', HIDDEN_JOBS);
    const second = lock(node.address, 'key', job.check);
    first.stdin!.write(CTRL_C);
    expect((await second.result).stdout.toString()).toBe('alone\n');
    expect((await ended)[0]).toBe(130);
  },
);

it.skipIf(!HAS_SCRIPT)(
  'a command that goes on after a Ctrl-C keeps its lock until the next (needs the program script)',
  async () => {
    const node = await startNode();
    const job = newJob('sleep 1; exit');
    const stubborn = `trap 'late=1' INT; echo ready; until [ $late ]; do sleep 0.05; done; trap - INT`;
    const first = lockInTerminal(node.address, 'key', `${stubborn}; ${hidden(job.line)}`);
    const ended = once(first, 'exit');
    const running = text(first, 'up', HIDDEN_JOBS);
    await text(first, 'ready');
    first.stdin!.write(CTRL_C);
    await running;
    expect((await lock(node.address, 'key --timeout 0', 'true').result).exitCode).toBe(124);
    const second = lock(node.address, 'key', job.check);
    first.stdin!.write(CTRL_C);
    expect((await second.result).stdout.toString()).toBe('alone\n');
    expect((await ended)[0]).toBe(130);
  },
);
