import { execFileSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { json } from '../../dist/index.js';
import { newDirectory, opened } from './support.js';

it('a directory of 0.8.0 whose holder was killed opens whole', async () => {
  const root = dirname(newDirectory());
  execFileSync('tar', ['xzf', join(import.meta.dirname, 'killed-holder.tar.gz'), '-C', root]);
  const db = await opened(join(root, 'app'));
  const users = await Array.fromAsync(db.space('user/', json()).range({}));
  const userOf = (n: number) => [`${n}`, { n, name: `Zoë ${n}`, tags: ['a', n % 7], gone: null }];
  expect(Object.fromEntries(users.map(({ key, value }) => [key, value]))).toEqual(
    Object.fromEntries(Array.from({ length: 2_000 }, (_, n) => userOf(n))),
  );
  expect((await db.entry('session/kept')).ttlMs).toBeGreaterThan(0);
  expect(await db.get('session/gone')).toBeUndefined();
  expect(await Array.fromAsync(db.queue('mails', json()).list())).toMatchObject(
    ['ready', 'later', 'failed'].map((id) => ({ id, state: id, job: { to: id } })),
  );
  expect(await db.increment('visits')).toMatchObject({ value: 22 });
});
