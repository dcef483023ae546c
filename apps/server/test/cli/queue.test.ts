// @module-tag long

import { once } from 'node:events';
import { connect, utf8 } from '@dle/client';
import { expect, it } from 'vitest';
import { dle, startDle } from '../support/dle-command.js';
import { startNode } from './lock-node.js';

it('dle queue runs each job with a command, and shows those that have failed', async () => {
  const { address } = await startNode();
  const queue = async (line: string, input?: Uint8Array) => {
    const words = [...line.split(' '), '--endpoints', address];
    const { exitCode, stdout, stderr } = await dle(['queue', ...words], input);
    return [exitCode, stdout.toString(), stderr];
  };
  await queue('add mail ada');
  await queue('add mail bad --priority 9');
  expect(await queue('add mail - --id one', Buffer.from('a\tb'))).toEqual([
    0,
    'added job one\n',
    '',
  ]);
  expect(await queue('add mail x --id one')).toEqual([0, 'there was already a job one\n', '']);
  expect((await queue('list mail ready'))[1]).toMatch(
    /^ready\tauto-\d+\tbad\nready\tauto-\d+\tada\nready\tone\ta\\tb\n$/,
  );
  const script = 'job=$(cat); echo "$job"; [ "$job" != bad ]';
  const start = ['queue', 'work', 'mail', '--tries', '1', '--endpoints', address, '--'];
  const { child, result } = startDle([...start, 'sh', '-c', script]);
  let printed = '';
  child.stdout!.on('data', (chunk: Buffer) => {
    printed += chunk;
    if (printed.includes('a\tb\n')) child.kill('SIGINT');
  });
  const { exitCode, stderr } = await result;
  expect([exitCode, printed]).toEqual([0, 'bad\nada\na\tb\n']);
  expect(stderr).toMatch(/^dle: job auto-\d+: the command ended with exit code 1\n$/);
  const [, failed] = await queue('list mail --json');
  const job = JSON.parse(String(failed)) as { readonly id: string };
  expect(job).toMatchObject({ state: 'failed', tries: 1, job: 'bad' });
  expect(await queue('retry mail')).toEqual([0, '1 job is ready\n', '']);
  expect(await queue(`remove mail ${job.id}`)).toEqual([0, `removed job ${job.id}\n`, '']);
  expect(await queue(`remove mail ${job.id}`)).toEqual([1, `there is no job ${job.id}\n`, '']);
}, 180_000);

it('dle queue work gives its job back if it is stopped, or cannot start the command', async () => {
  const { address } = await startNode();
  const work = ['queue', 'work', 'w', '--endpoints', address, '--'];
  const list = async () =>
    (await dle(['queue', 'list', 'w', '--json', '--endpoints', address])).stdout.toString();
  await dle(['queue', 'add', 'w', 'x', '--endpoints', address]);
  expect(await dle([...work, 'no-such-command'])).toMatchObject({
    exitCode: 127,
    stderr: 'dle: command not found: no-such-command\n',
  });
  expect(JSON.parse(await list())).toMatchObject({ state: 'ready', tries: 0 });
  const { child, result } = startDle([...work, 'sh', '-c', 'echo up; sleep 60']);
  await once(child.stdout!, 'data');
  child.kill('SIGTERM');
  child.kill('SIGTERM');
  expect((await result).exitCode).toBe(0);
  expect(JSON.parse(await list())).toMatchObject({ state: 'ready', tries: 0 });
});

it('dle queue shows counts and single jobs, and names stay text', async () => {
  const { address } = await startNode();
  const queue = async (...words: string[]) => {
    const { exitCode, stdout, stderr } = await dle(['queue', ...words, '--endpoints', address]);
    return [exitCode, `${stdout}${stderr}`];
  };
  const [name, id] = ['a\x1b[2J', 'i\nd'];
  const added = await queue('add', name, 'x', '--id', id, '--delay', '30d');
  expect(added).toEqual([0, 'added job i\\x0ad\n']);
  expect(await queue('status')).toEqual([
    0,
    'queue     ready  later  running  failed  workers  paused\n' +
      'a\\x1b[2J  0      1      0        0       0        no\n',
  ]);
  expect(await queue('get', name, id)).toEqual([0, 'later\ti\\nd\tx\n']);
  expect(await queue('get', name, 'other')).toEqual([1, 'dle: there is no job other\n']);
  await queue('add', name, '\x9b2J', '--id', 'é');
  expect(await queue('get', name, 'é')).toEqual([0, 'ready\té\t\\xc2\\x9b2J\n']);
});

it('dle queue work kills a command that ignores SIGTERM before it gives the job back', async () => {
  const { address } = await startNode();
  await using client = await connect(address);
  const queue = client.queue('w', utf8);
  const { id } = await queue.add('x');
  const script = 'trap "" TERM; echo $$; exec sleep 60';
  const work = ['queue', 'work', 'w', '--endpoints', address, '--'];
  const { child, result } = startDle([...work, 'sh', '-c', script]);
  const pid = Number(`${await once(child.stdout!, 'data')}`);
  const isReady = { range: { prefix: 'queue/w/ready/' }, exists: true } as const;
  child.kill('SIGINT');
  child.kill('SIGTERM');
  await client.txn({ if: [isReady] }, { waitMs: 50_000 });
  expect(() => process.kill(pid, 0)).toThrow('ESRCH');
  expect(await result).toMatchObject({ exitCode: 0, stderr: expect.stringMatching(/killing it/) });
  expect(await queue.get(id)).toMatchObject({ state: 'ready', tries: 0 });
});

it('a job keeps the error output of its command, and the time of the failure', async () => {
  const { address } = await startNode();
  await using client = await connect(address);
  const queue = client.queue('w', utf8);
  const { id } = await queue.add('x');
  const before = Date.now();
  const work = ['queue', 'work', 'w', '--tries', '1', '--endpoints', address, '--'];
  const { child, result } = startDle([
    ...work,
    'sh',
    '-c',
    'seq 9999 >&2; echo no paper >/dev/stderr; exit 3',
  ]);
  const isFailed = { range: { prefix: 'queue/w/failed/' }, exists: true } as const;
  await client.txn({ if: [isFailed] }, { waitMs: 50_000 });
  child.kill('SIGINT');
  expect((await result).stderr).toMatch(/^1\n2\n.*no paper\n/s);
  const job = await queue.get(id);
  expect(job?.stack).toMatch(/exit code 3\n.*9999\nno paper$/s);
  expect(job?.failedAt).toBeGreaterThanOrEqual(before);
});
