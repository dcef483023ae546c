import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { rounds } from '@dle/common/test-support';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { Certificates, ProcessCluster } from '../../src/testing/index.js';

const KILLS = Math.min(10, rounds(2));
const ADMIN = 'the-token-of-an-administrator';

/** Adds one to a counter, and resolves with the new count. */
type Count = () => Promise<number>;

it(`with TLS and tokens, no write through any port fails or counts twice over ${KILLS} killed leaders`, async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-ways-'));
  const files = new Certificates(root);
  files.authority();
  files.make('node');
  files.write('token', ADMIN);
  const ca = readFileSync(files.path('ca.crt'));
  const paths = { 'tls-cert': 'node.crt', 'tls-key': 'node.key', 'tls-ca': 'ca.crt' };
  const flags = Object.entries({ ...paths, 'admin-token-file': 'token' }).flatMap(
    ([flag, file]) => [`--${flag}`, files.path(file)],
  );
  const cluster = await ProcessCluster.create({
    flags: ['--tls', 'required', ...flags],
    credentials: { tls: { ca }, token: ADMIN },
    http: true,
    redis: true,
  });
  const client = cluster.client();
  onTestFinished(async () => {
    await client.close();
    await cluster.destroy();
    rmSync(root, { recursive: true });
  });
  cluster.startAll();
  await cluster.leader(60_000);
  await client.access.setRole('counter', { read: ['count/'], write: ['count/'] });
  const { token } = await client.access.createToken({ role: 'counter' });

  const consoles = (await cluster.statuses()).map(({ http }) => http!);
  let cookie = '';
  const post = (id: number, name: string, body: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const origin = `https://${consoles[id - 1]}`;
      const options = { method: 'POST', ca, agent: false, headers: { origin, cookie } };
      request(`${origin}/console/${name}`, options, async (answer) => {
        cookie = answer.headers['set-cookie']?.[0]?.split(';')[0] ?? cookie;
        const said = await text(answer);
        if (answer.statusCode === 200) resolve(said);
        else reject(new Error(`${answer.statusCode}: ${said}`));
      })
        .on('error', reject)
        .end(body);
    });
  await cluster.converged();
  await post(1, 'login', token);
  let edited = { count: 0, revision: 0 };
  const edit = async (id: number): Promise<number> => {
    const [key, count] = [Buffer.from('count/console').toString('hex'), edited.count + 1];
    const body = JSON.stringify({ key, value: `${count}`, revision: edited.revision });
    edited = { count, revision: JSON.parse(await post(id, 'write', body)).revision };
    return count;
  };

  const seen = { native: [] as number[], redis: [] as number[], console: [] as number[] };
  for (let kill = 0; kill < KILLS; kill++) {
    const leader = await cluster.leader();
    // A client whose own node dies cannot know the outcome of its last command.
    const others = [1, 2, 3].filter((id) => id !== leader);
    const connections = [...others, ...others].map((id) => {
      const port = cluster.redisPorts[id - 1]!;
      const redis = new Redis({ host: '127.0.0.1', port, tls: { ca }, password: token });
      onTestFinished(() => redis.disconnect());
      return redis;
    });
    const inTransaction = async (redis: Redis): Promise<number> => {
      const [, [error, count] = []] = (await redis
        .multi()
        .get('count/redis')
        .incr('count/redis')
        .exec())!;
      if (error) throw error;
      return count as number;
    };
    const writers: (readonly [keyof typeof seen, Count])[] = [
      ['native', async () => (await client.increment('count/native')).value],
      ['console', () => edit(others[kill % 2]!)],
      ...connections.flatMap((redis) => [
        ['redis', () => redis.incr('count/redis')] as const,
        ['redis', () => inTransaction(redis)] as const,
      ]),
    ];
    let isOver = false;
    const done = writers.map(() => 0);
    const writing = Promise.all(
      writers.map(async ([way, count], at) => {
        for (; !isOver; done[at]!++) seen[way].push(await count());
      }),
    );
    const progress = (): Promise<unknown> => {
      const before = [...done];
      const hasMoved = async () => done.every((count, at) => count > before[at]! + 2) || undefined;
      return Promise.race([writing, cluster.eventually('writes through every port', hasMoved)]);
    };
    try {
      await progress();
      await cluster.server(leader).stop('SIGKILL');
      await progress();
    } finally {
      isOver = true;
    }
    await writing;
    for (const redis of connections) redis.disconnect();
    cluster.server(leader).start();
    await cluster.converged();
  }
  for (const [way, counts] of Object.entries(seen)) {
    const expected = counts.map((_, at) => at + 1);
    expect(
      counts.sort((one, other) => one - other),
      way,
    ).toEqual(expected);
    expect(`${await client.get(`count/${way}`)}`, way).toBe(`${counts.length}`);
  }
}, 240_000);
