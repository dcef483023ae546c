import { toBytes } from '@dle/common';
import { EntryBatchBuilder } from '@dle/storage/internal';
import { expect, it } from 'vitest';
import { BusySections } from '../../src/base/shared/busy.js';
import { ChangeFeed } from '../../src/state/feed/change-feed.js';
import { Replica } from '../../src/state/replica/replica.js';
import { diskOf } from '../support/disk.js';

it('a damaged frame without needed entries is reported as harmless', async () => {
  const disk = diskOf(1);
  const { vfs } = disk;
  const told: string[] = [];
  const replica = await Replica.open(
    { ...disk, feed: new ChangeFeed(disk), busy: new BusySections(disk, { beatMs: 50 }) },
    {
      directory: '/replica',
      store: { segmentSize: 64 * 1024, scrub: { automatic: false } },
      applied: () => {},
      damaged: ({ code, details }, foundBy) => {
        told.push(`${code} ${foundBy} ${details?.isHarmless}`);
      },
      rolled: () => {},
    },
  );
  const { store } = replica;
  const builder = new EntryBatchBuilder(1, 1);
  builder.put(toBytes('key'), toBytes('value'));
  builder.endEntry();
  store.log.append(builder.finish());
  await store.flush();
  store.log.setLocalState('vote', toBytes('for nobody'));
  await store.flush();
  await store.log.rollOver();
  store.log.setCommit(1);
  store.apply(1);
  expect((await store.verify()).damage).toEqual([]);
  const file = vfs.openSync(vfs.paths.filter((path) => path.endsWith('.segment')).sort()[0]!);
  const bytes = Buffer.alloc(file.size());
  file.readSync(bytes, 0);
  file.writeSync([toBytes('for some')], bytes.indexOf('for nobody'));
  await file.close();
  const { damage } = await store.scrub();
  expect(damage).toMatchObject([{ kind: 'segment', indexes: { first: 2, last: 1 } }]);
  expect(told).toEqual(['DLE_CORRUPT scrub true']);
  await replica.close();
});
