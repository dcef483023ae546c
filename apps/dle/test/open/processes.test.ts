// @module-tag long

/** Processes share a directory, while its holder ends, is killed, or stalls. */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { rounds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { holderOf, newDirectory, opened, PACKAGE, Program } from './support.js';

/** Writes in eight loops, and prints what was acknowledged, until its input ends. */
const WRITE = `
  let isOver = false;
  process.stdin.resume().on('end', () => (isOver = true));
  await Promise.all(Array.from({ length: 8 }, async (_, loop) => {
    for (let n = 0; !isOver; n++) {
      const key = 'put/' + process.pid + '/' + loop + '/' + n;
      await db.put(key, 'v');
      console.log(key);
      console.log('count ' + (await db.increment('count')).value);
      if (n % 5 === 0 && !(await db.del(key)).existed) throw new Error('a delete ran twice');
    }
  }));`;

it('each write is applied once and a watch misses nothing, while one holder after the other is killed', async () => {
  const directory = newDirectory();
  const programs = [await Program.start(directory, WRITE)];
  const watcher = await Program.start(
    directory,
    `for await (const { changes } of db.watch({ prefix: '' }, { after: 0 })) {
      for (const { key, value } of changes)
        if (value) console.log(key + (key == 'count' ? ' ' + value : ''));
    }`,
  );
  const killed = new Set<Program>();
  for (let kills = 0; kills < rounds(3); kills++) {
    while (programs.length - killed.size < 3) programs.push(await Program.start(directory, WRITE));
    const before = watcher.lines.length;
    await expect
      .poll(() => watcher.lines.length, { timeout: 20_000 })
      .toBeGreaterThan(before + 200);
    // If the watcher has become the holder, a writer is killed in its place.
    const alive = programs.filter((one) => !killed.has(one));
    const victim = alive.find(({ child }) => child.pid === holderOf(directory)) ?? alive[0]!;
    // A stopped watcher cannot win the election.
    watcher.child.kill('SIGSTOP');
    killed.add(victim);
    await victim.kill();
    const other = alive.find((one) => one !== victim)!;
    const written = other.lines.length;
    await expect.poll(() => other.lines.length, { timeout: 20_000 }).toBeGreaterThan(written + 50);
    watcher.child.kill('SIGCONT');
  }
  for (const program of programs.filter((one) => !killed.has(one))) {
    program.child.stdin!.end();
    expect([await program.ended, program.errors]).toEqual([0, '']);
  }
  const db = await opened(directory);
  await db.put('end', '');
  await watcher.says('end');
  const seen = new Set(watcher.lines);
  expect(seen.size).toBe(watcher.lines.length);
  const acknowledged = programs.flatMap(({ lines }) => lines.slice(1));
  expect(new Set(acknowledged).size).toBe(acknowledged.length);
  expect(acknowledged.filter((line) => !seen.has(line))).toEqual([]);
  const counts = watcher.lines.filter((line) => line.startsWith('count'));
  expect(counts).toEqual(counts.map((_, at) => `count ${at + 1}`));
  // Only a killed process can have had an increment without its answer, one in each loop.
  const answered = acknowledged.filter((line) => line.startsWith('count')).length;
  expect(counts.length - answered).toBeLessThanOrEqual(8 * killed.size);
});

it.each([
  ['close', 'await sleep(300); await db.close(); stay()'],
  ['process.exit()', 'await sleep(300); process.exit()'],
  ['an empty event loop', 'await sleep(300)'],
])('a holder that leaves by %s fails no call of a process that never pauses', async (how, end) => {
  const directory = newDirectory();
  const holder = await Program.start(
    directory,
    `for await (const _ of db.watch({ key: 'go' }, { initial: true })) if (await db.get('go')) break; ${end}`,
  );
  const db = await opened(directory);
  await db.put('go', '1');
  let calls = 0;
  let isOver = false;
  const loops = Array.from({ length: 32 }, async (_, loop) => {
    for (; !isOver; calls++) {
      await sleep(loop % 2);
      await Promise.all([db.put(`key/${loop}`, 'v', { ttlMs: 60_000 }), db.increment('count')]);
    }
  });
  const isHere = () =>
    readdirSync(join(directory, 'node-1')).includes('lock') && holderOf(directory);
  await expect.poll(isHere, { timeout: 20_000 }).toBe(process.pid);
  isOver = true;
  await Promise.all(loops);
  expect(String(await db.get('count'))).toBe(`${calls}`);
  if (how !== 'close') expect([await holder.ended, holder.errors]).toEqual([0, '']);
});

it('a holder that closes lets another process finish a range of several pages', async () => {
  const directory = newDirectory();
  const holder = await Program.start(
    directory,
    `process.stdin.once('data', () => { db.close(); console.log('closing'); })`,
  );
  const db = await opened(directory);
  await Promise.all(Array.from({ length: 50 }, (_, n) => db.put(`big/${n}`, 'v'.repeat(100_000))));
  let count = 0;
  for await (const _ of db.range({ prefix: 'big/' })) {
    if (count++ > 0) continue;
    holder.child.stdin!.write('close');
    await holder.says('closing');
    await sleep(300);
  }
  expect(count).toBe(50);
});

it('ranges that keep beginning do not outlast a holder that closes', async () => {
  const directory = newDirectory();
  const holder = await Program.start(
    directory,
    `process.stdin.on('end', () => db.close()).resume()`,
  );
  const db = await opened(directory);
  await Promise.all(Array.from({ length: 30 }, (_, n) => db.put(`big/${n}`, 'v'.repeat(100_000))));
  let range = db.range({ prefix: 'big/' });
  await range.next();
  holder.child.stdin!.end();
  while (holder.child.exitCode === null) {
    const next = db.range({ prefix: 'big/' });
    const begun = next.next();
    await sleep(100);
    for await (const _ of range);
    await begun;
    range = next;
  }
  expect([await holder.ended, holder.errors]).toEqual([0, '']);
});

it('an idle database keeps no process running, also with a live map and a session', async () => {
  const directory = newDirectory();
  const code = `await db.increment('runs'); await db.live('', json()); await db.session();`;
  for (let round = 0; round < 2; round++) {
    const both = [new Program(directory, code), new Program(directory, code)];
    for (const program of both) expect([await program.ended, program.errors]).toEqual([0, '']);
  }
  expect(String(await (await opened(directory)).get('runs'))).toBe('4');
});

it('eight processes that start at once on a new directory all find one database', async () => {
  const directory = newDirectory();
  const code = `console.log((await db.increment('count', 1, { timeoutMs: 60_000 })).value)`;
  const programs = Array.from({ length: 8 }, () => new Program(directory, code));
  await Promise.all(programs.map(({ ended }) => ended));
  expect(programs.map(({ errors }) => errors).join('')).toBe('');
  const counts = programs.map(({ lines }) => Number(lines[1])).sort((a, b) => a - b);
  expect(counts).toEqual(programs.map((_, at) => at + 1));
});

it.each(['the holder', 'another process'])(
  'the lock of %s passes on soon after its death, and not while it lives',
  async (who) => {
    const directory = newDirectory();
    const first = who === 'the holder' ? undefined : await Program.start(directory);
    const owner = await Program.start(directory, `await db.lock('l'); console.log('held'); stay()`);
    await owner.says('held');
    const db = await opened(directory);
    // The next holder must not take an owner that is slow to reconnect for a dead one.
    if (first !== undefined) {
      owner.child.kill('SIGSTOP');
      await first.kill();
    }
    await expect(db.lock('l', { timeoutMs: 2_000 })).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
    await owner.kill();
    // The session of the owner would last 30 seconds.
    await db.lock('l', { timeoutMs: 5_000 });
    const clients = () =>
      readdirSync(join(directory, 'node-1', 'open'))
        .join()
        .match(/client/g);
    await expect.poll(clients, { timeout: 5_000 }).toHaveLength(1);
  },
);

it('while the holder is stopped, calls say who holds the directory, and no lock ends', async () => {
  const directory = newDirectory();
  const holder = await Program.start(
    directory,
    `const lock = await db.lock('own', { session: await db.session({ ttlMs: 5_000 }) });
    console.log('held');
    process.stdin.once('data', async () => {
      await db.put('own', '', { whileHeld: lock });
      console.log('lost: ' + lock.signal.aborted);
    })`,
  );
  await holder.says('held');
  const db = await opened(directory);
  const lock = await db.lock('other', { session: await db.session({ ttlMs: 5_000 }) });
  holder.child.kill('SIGSTOP');
  const named = { message: expect.stringContaining(`process ${holder.child.pid} on `) };
  await Promise.all([
    expect(db.status(undefined, { timeoutMs: 8_000 })).rejects.toMatchObject(named),
    expect(opened(directory, { requestTimeoutMs: 1_000 })).rejects.toMatchObject(named),
  ]);
  expect(holderOf(directory)).toBe(holder.child.pid);
  holder.child.kill('SIGCONT');
  await sleep(1_500);
  await db.put('key', '', { whileHeld: lock });
  expect(lock.signal.aborted).toBe(false);
  holder.child.stdin!.write('check');
  await holder.says('lost: false');
});

it('a lock outlasts a holder that is stopped for five times its time to live', {
  tags: 'release',
}, async () => {
  const directory = newDirectory();
  const holder = await Program.start(directory);
  const db = await opened(directory);
  const lock = await db.lock('l', { session: await db.session({ ttlMs: 5_000 }) });
  holder.child.kill('SIGSTOP');
  await sleep(25_000);
  holder.child.kill('SIGCONT');
  await db.put('key', '', { whileHeld: lock });
  expect(lock.signal.aborted).toBe(false);
});

it('a holder that blocks for longer than its session lives loses no write and no lock', async () => {
  const holder = await Program.start(
    newDirectory(),
    `const session = await db.session({ ttlMs: 5_000 });
    const { term } = await db.status();
    await db.withLock('l', async () => {
      const put = db.put('key', 'value');
      await new Promise(setImmediate);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6_000);
      await put;
    }, { session });
    console.log('elections: ' + ((await db.status()).term - term));`,
  );
  await holder.says('elections: 0');
});

it('a stopped process that is not the holder loses its lock, as in a cluster', async () => {
  const directory = newDirectory();
  const db = await opened(directory);
  const owner = await Program.start(
    directory,
    `const lock = await db.lock('l', { session: await db.session({ ttlMs: 5_000 }) });
    lock.signal.onabort = () => console.log('lost');
    console.log('held'); stay()`,
  );
  await owner.says('held');
  owner.child.kill('SIGSTOP');
  await db.lock('l', { timeoutMs: 15_000 });
  owner.child.kill('SIGCONT');
  await owner.says('lost');
});

it('the main thread takes over from a worker thread that is terminated, with its lock', async () => {
  const directory = newDirectory();
  const worker = new Worker(
    `import('${PACKAGE}').then(async ({ open }) => {
      const db = await open(${JSON.stringify(directory)});
      await db.lock('l');
      await db.put('from', 'worker');
      setInterval(() => {}, 1000);
      require('node:worker_threads').parentPort.postMessage('held');
    })`,
    { eval: true },
  );
  await once(worker, 'message');
  const db = await opened(directory);
  expect(await db.tryLock('l')).toBeUndefined();
  await worker.terminate();
  await db.lock('l', { timeoutMs: 5_000 });
  expect(String(await db.get('from'))).toBe('worker');
});

it('a loop of reads in the holder lets timers and other processes run', async () => {
  const directory = newDirectory();
  const holder = await Program.start(
    directory,
    `let ticks = 0;
    setInterval(() => ticks++, 1).unref();
    for (const level of ['linearizable', 'stale']) {
      console.log('reading ' + level);
      for (const until = ticks + 5; ticks < until || !(await db.get(level, { level })); ) {
        await db.get('key', { level });
      }
    }`,
  );
  const db = await opened(directory);
  for (const level of ['linearizable', 'stale']) {
    await holder.says(`reading ${level}`);
    await db.put(level, 'stop');
  }
  expect(await holder.ended).toBe(0);
});
