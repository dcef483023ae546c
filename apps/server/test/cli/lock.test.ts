// @module-tag long

import { once } from 'node:events';
import { expect, it } from 'vitest';
import { DLE } from '../support/dle-command.js';
import { lock, startNode } from './lock-node.js';

/** Runs until SIGUSR1 and then exits with 7. */
const WAIT_FOR_USR1 = 'trap "exit 7" USR1; echo $DLE_LOCK_TOKEN; while :; do sleep 0.05; done';

it('dle lock runs one command at a time, each with a higher fencing token, and returns its exit code', async () => {
  const node = await startNode();
  const first = lock(node.address, 'turn', WAIT_FOR_USR1);
  const [token] = await once(first.child.stdout!, 'data');
  expect(await lock(node.address, 'turn --timeout 100ms', 'echo no').result).toMatchObject({
    exitCode: 124,
    stderr: 'dle: DLE_TIMEOUT: the lock was not free within 100 ms; the command was not run\n',
  });
  const second = lock(node.address, 'turn', 'echo $DLE_LOCK_TOKEN');
  first.child.kill('SIGUSR1');
  expect((await first.result).exitCode).toBe(7);
  const { exitCode, stdout } = await second.result;
  expect(exitCode).toBe(0);
  expect(Number(stdout)).toBeGreaterThan(Number(token));
});

it('dle lock with a timeout of 0 does not wait', async () => {
  const node = await startNode();
  const first = lock(node.address, 'now', WAIT_FOR_USR1);
  await once(first.child.stdout!, 'data');
  expect(await lock(node.address, 'now --timeout 0', 'echo no').result).toMatchObject({
    exitCode: 124,
    stderr: 'dle: DLE_TIMEOUT: the lock is taken; the command was not run\n',
  });
  first.child.kill('SIGUSR1');
  await first.result;
  expect((await lock(node.address, 'now --timeout 0', 'exit 3').result).exitCode).toBe(3);
});

it('the exit code of dle lock tells a cluster that is down from a lock that is taken', async () => {
  const node = await startNode();
  await node.close();
  const { exitCode, stderr } = await lock(node.address, 'down --timeout 1s', 'echo no').result;
  expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: expect.stringContaining('no node') });
});

it('dle lock says that it waits for itself', async () => {
  const node = await startNode();
  const inner = `node '${DLE}' lock again --timeout 500ms --endpoints ${node.address} -- true`;
  const { exitCode, stderr } = await lock(node.address, 'again', `${inner}; exit $?`).result;
  expect(exitCode).toBe(124);
  expect(stderr).toContain('already runs under the lock "again", and now waits for its own end\n');
});

it('dle lock ends a command that may have lost the lock', async () => {
  const node = await startNode();
  const { child, result } = lock(node.address, 'lost --ttl 5s', 'echo up; sleep 60; echo late');
  await once(child.stdout!, 'data');
  await node.close();
  const { exitCode, stdout, stderr } = await result;
  expect({ exitCode, stdout: stdout.toString() }).toEqual({ exitCode: 125, stdout: 'up\n' });
  expect(stderr).toMatch(/^dle: DLE_LOCK_LOST: .*; ending the command$/m);
});

it('a command of dle lock can write only while it holds the lock', async () => {
  const node = await startNode();
  const write = `node '${DLE}' put result x --while-held job --endpoints ${node.address}`;
  const first = await lock(node.address, 'job', `echo $DLE_LOCK_TOKEN; ${write}`).result;
  const [token, answer] = first.stdout.toString().split('\n');
  expect(answer).toMatch(/^stored at revision \d+$/);
  const late = await lock(node.address, 'job', `DLE_LOCK_TOKEN=${token} ${write}`).result;
  expect(late).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('DLE_LOCK_LOST') });
});

it('dle lock --list shows who holds a lock', async () => {
  const { address } = await startNode();
  const list = `node '${DLE}' lock --list --endpoints ${address}`;
  const { child, result } = lock(address, 'listed', `${list}; ${list} other`);
  const lines = (await result).stdout.toString().trimEnd().split('\n');
  const heading = expect.stringMatching(/^lock +holder +since +waiting +token$/);
  const row = expect.stringMatching(new RegExp(`^listed .* pid ${child.pid} +\\S+Z +0 +\\d+$`));
  expect(lines).toEqual([heading, row, heading]);
});
