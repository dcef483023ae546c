import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { type DleError, LogStore } from '../../src/index.js';
import { Child } from '../support/child.js';
import { textOf } from '../support/stores.js';

let root: string;

beforeEach(() => {
  root = temporaryFolder(onTestFinished);
});

/** Returns the message of a call that fails. */
async function refusal(call: Promise<unknown>): Promise<string> {
  const error = await call.then(
    () => undefined,
    (thrown: DleError) => thrown,
  );
  return `${error?.code}: ${error?.message}`;
}

describe('a store that cannot be opened reports the reason and the solution', () => {
  it.each([
    [undefined, 'undefined'],
    [123, '123'],
    [{ path: './my-data' }, "{ path: './my-data' }"],
    [new URL('https://example.com/my-data'), "'https://example.com/my-data'"],
  ])('if the directory is %s', async (directory, shown) => {
    const advice = "the directory must be a path, such as './my-data', or a file: URL";
    const given = directory as unknown as string;
    expect(await refusal(LogStore.open(given))).toBe(
      `DLE_INVALID_ARGUMENT: open: ${advice}, not ${shown}`,
    );
    expect(await refusal(LogStore.repair(given))).toBe(
      `DLE_INVALID_ARGUMENT: repair: ${advice}, not ${shown}`,
    );
    expect(await refusal(LogStore.restore(given, root))).toBe(
      `DLE_INVALID_ARGUMENT: restore: ${advice}, not ${shown}`,
    );
  });

  it('if it is created with new, as in other libraries', () => {
    const Store = LogStore as unknown as new (directory: string) => LogStore;
    expect(() => new Store(root)).toThrow(
      "open a store with await LogStore.open('./my-data'), not with new",
    );
  });

  it('if this process has opened it', async () => {
    const store = await LogStore.open(root);
    expect(await refusal(LogStore.open(root))).toBe(
      `DLE_LOCKED: ${root} is open already in this process (process ${process.pid} on ` +
        `${hostname()}): use the store that is open, or close it first; if a framework loads your ` +
        'module twice, open the store with { shared: true }; another worker thread may also have ' +
        "it. For a database that several threads share, use open() of the package 'dle'",
    );
    await store.close();
  });

  it('if another process has opened it', async () => {
    const child = await Child.start('holder.mjs', root);
    expect(await refusal(LogStore.open(root))).toBe(
      `DLE_LOCKED: ${root} is in use by process ${child.pid} on ${hostname()}; one process at a ` +
        "time can open it, unless all use open() of the package 'dle': stop that one, or choose " +
        'another directory',
    );
    await child.kill();
  });

  it('if there is a file in the place of the directory or of a parent', async () => {
    const file = join(root, 'file');
    writeFileSync(file, '');
    expect(await refusal(LogStore.open(file))).toBe(
      `DLE_IO: cannot make ${file}: there is a file with this name: move it away, or choose ` +
        'another path (EEXIST)',
    );
    expect(await refusal(LogStore.open(join(file, 'store')))).toBe(
      `DLE_IO: cannot make ${file}/store: a part of this path is a file, not a directory: choose ` +
        'another path (ENOTDIR)',
    );
  });

  it('if the user has no permission to write', async () => {
    const forbidden = join(root, 'forbidden');
    chmodSync(root, 0o755);
    mkdirSync(forbidden, { mode: 0o500 });
    const child = await Child.start('unprivileged.mjs', join(forbidden, 'store'));
    expect(child.lines).toEqual([
      `DLE_IO: cannot make ${forbidden}/store: this user has no permission: change the owner or ` +
        'the mode, or run as another user (EACCES)',
    ]);
    await child.ends();
  });
});

it('a store and its backups can be opened by file: URLs', async () => {
  const url = (name: string) => new URL(name, pathToFileURL(`${root}/`));
  const store = await LogStore.open(url('a store'));
  await store.put('key', 'value');
  await store.backup(url('backup'));
  await store.close();
  await LogStore.restore(url('backup'), url('restored'));
  expect((await LogStore.repair(url('restored'))).damage).toEqual([]);
  for (const name of ['a store', 'restored']) {
    const found = await LogStore.open(join(root, name), { readOnly: true });
    expect(textOf(found.getSync('key'))).toBe('value');
    await found.close();
  }
});

it('an empty path means the current directory, with a warning', async () => {
  const child = await Child.start('unnamed.mjs', root);
  expect(child.lines).toEqual([
    `open: the directory is '', so ${root} is used; for the current directory, pass '.'`,
    `open: the directory is 'file:///store', so ${root}/file:/store is used; pass a URL object`,
  ]);
  await child.ends();
});
