import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { membersOf, resolveLayout, saveLayout } from '../src/up/layout.js';

it('dle up keeps the prefixes of --redis-redeliver for as long as it has Redis ports', () => {
  const folder = temporaryFolder(onTestFinished);
  const redisRedeliver = ['queue:'];
  expect(() => resolveLayout(folder, { redisRedeliver }, false)).toThrow('needs --redis-port');
  saveLayout(folder, resolveLayout(folder, { redisPort: 6_379, redisRedeliver }, false));
  expect(membersOf(folder, resolveLayout(folder, {}, true))[2]).toMatchObject({ redisRedeliver });
  expect(() => resolveLayout(folder, { redisRedeliver: ['x'] }, true)).toThrow('cannot change');
  const stock = { redisAtMostOnce: ['stock:'] };
  expect(membersOf(folder, resolveLayout(folder, stock, false))[0]).toMatchObject(stock);
  expect(resolveLayout(folder, { redisPort: 0 }, false).redisRedeliver).toBeUndefined();
});

it('dle up keeps --compression until it is given again', () => {
  const folder = temporaryFolder(onTestFinished);
  saveLayout(folder, resolveLayout(folder, { compression: false }, false));
  expect(membersOf(folder, resolveLayout(folder, {}, true))[2]!.compression).toBe(false);
  expect(() => resolveLayout(folder, { compression: true }, true)).toThrow('cannot change');
  expect(resolveLayout(folder, { compression: true }, false).compression).toBe(true);
});
