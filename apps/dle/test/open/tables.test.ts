// @module-tag long

/** Operators see the tables of a directory, and the commands that copy data keep them whole. */
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { shell } from '../support/shell.js';
import { newDirectory, opened } from './support.js';

const NOTES = {
  key: ['org', 'id'],
  indexes: { at: ['at'] },
  unique: { title: ['title'] },
} as const;
const note = (id: number) => ({
  org: 'a\tb',
  id,
  title: `"é ${id}\n`,
  at: new Date(id),
  size: 2n ** 60n,
  data: Uint8Array.of(0, 255),
});

async function filled() {
  const directory = newDirectory();
  const db = await opened(directory);
  const notes = await db.table('notes', NOTES);
  await notes.insert(note(1));
  await notes.insert(note(2), { ttlMs: 600_000 });
  const dle = (words: string, at = directory) =>
    shell(dirname(directory), `dle ${words} --endpoints ${at}`);
  return { directory, db, dle };
}

it('dle table lists tables, shows records, and verifies and rebuilds indexes', async () => {
  const { db, dle } = await filled();
  await db.put('table/other', 'no table');
  expect((await dle('table')).out.split(/\s{2,}|\n/)).toEqual([
    ...['table', 'records', 'key', 'indexes'],
    ...['notes', '2', 'org id', 'at (at), title (unique: title)', ''],
  ]);
  expect(JSON.parse((await dle('table show notes --limit 1')).out)).toEqual({
    ...note(1),
    at: '1970-01-01T00:00:00.001Z',
    size: `${2n ** 60n}`,
    data: 'AP8=',
  });
  await db.deleteRange({ prefix: 'table/notes/by/at/' });
  const missing = { code: 1, out: expect.stringContaining('at: 2 entries are missing') };
  expect(await dle('table verify notes')).toMatchObject(missing);
  const added = { code: 0, out: 'at: added 2 entries and deleted 0\n' };
  expect(await dle('table rebuild notes at')).toMatchObject(added);
});

it.each([
  ['dump --out copy.tsv', 'mkdir COPY && dle load copy.tsv --endpoints COPY'],
  ['backup copy.dle', 'dle restore copy.dle --data-dir COPY'],
])('dle %s keeps a table whole', async (write, read) => {
  const { directory, dle } = await filled();
  const copy = join(dirname(directory), 'copy');
  expect(await dle(write)).toMatchObject({ code: 0 });
  expect(await shell(dirname(directory), read.replaceAll('COPY', copy))).toMatchObject({ code: 0 });
  const notes = await (await opened(copy)).table('notes', NOTES);
  expect((await notes.by.at.page()).items.map(({ title }) => title)).toEqual(
    [1, 2].map((id) => note(id).title),
  );
  expect(await notes.verify('title')).toMatchObject({ records: 2, missing: 0, stale: 0 });
});

it('a table of format 1 opens whole', async () => {
  const directory = newDirectory();
  const db = await opened(directory);
  const load = `dle load ${import.meta.dirname}/table-format-1.tsv --endpoints ${directory}`;
  expect(await shell(dirname(directory), load)).toMatchObject({ code: 0 });
  const values = await db.table('values', { key: ['id'], unique: { value: ['value'] } });
  const sorted = [null, false, true, '', 'a b!', 'é', -Infinity, -17, 1e-7, 5n, 1.8e12, Infinity];
  const dates = [-8e15, 0, 8e15].map((time) => new Date(time));
  expect(await Array.fromAsync(values.by.value.range(), ({ value }) => value)).toEqual([
    ...sorted,
    ...dates,
  ]);
  expect(await values.verify('value')).toMatchObject({ records: 15, missing: 0, stale: 0 });
});
