import { connect, utf8 } from '@dle/client';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import * as dle from '../dist/index.js';

it('a client of @dle/client takes the sessions and jobs of dle', async () => {
  const dataDir = temporaryFolder(onTestFinished);
  await using node = await dle.createNode({ port: 0, dataDir });
  await using bundled = await dle.connect(node.address);
  await using client = await connect(node.address);
  expect(client).not.toBeInstanceOf(dle.Client);

  const session = await bundled.session();
  const job = bundled.queue('mail', utf8).adding('hello', { id: 'first' });
  const { results } = await client.txn({ do: [{ put: 'owned', value: '', session }, job] });
  expect(results[1]).toBe('first');
  const lock = await client.lock('lock', { session });
  await session.close();
  expect(lock.signal.aborted).toBe(true);
  expect(await client.get('owned')).toBeUndefined();

  const ofOtherVersion = new (class Session {})() as never;
  await expect(client.put('owned', '', { session: ofOtherVersion })).rejects.toThrow('two copies');
});
