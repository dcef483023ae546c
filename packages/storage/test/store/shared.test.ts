import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { describe, expect, it, onTestFinished } from 'vitest';
import { DleError, isDleError, LogStore } from '../../src/index.js';
import { Machine } from '../support/logs.js';
import { openStore, textOf } from '../support/stores.js';

const SHARED = { shared: true };

describe('shared', () => {
  it('returns one store for calls at the same time, and the last close closes it', async () => {
    const machine = new Machine();
    const globals = Reflect.ownKeys(globalThis);
    const [one, two] = await Promise.all([openStore(machine, SHARED), openStore(machine, SHARED)]);
    expect(two).toBe(one);
    await one.close();
    await two.put('key', 'value');
    await two.close();
    await expect(one.put('key', 'late')).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    expect(Reflect.ownKeys(globalThis)).toEqual(globals);
  });

  it('opens the store again if the last close is still running', async () => {
    const machine = new Machine();
    const first = await openStore(machine, SHARED);
    const ending = Promise.all([first.put('key', 'value'), first.close()]);
    await using second = await openStore(machine, SHARED);
    await ending;
    expect(second).not.toBe(first);
    expect(textOf(second.getSync('key'))).toBe('value');
  });

  it('does not keep a failed open', async () => {
    const machine = new Machine();
    const owner = await openStore(machine);
    await expect(openStore(machine, SHARED)).rejects.toMatchObject({ code: 'DLE_LOCKED' });
    await owner.close();
    await (await openStore(machine, SHARED)).close();
  });

  it('never returns a store that is less durable, or writable for a reader', async () => {
    const machine = new Machine();
    await using _ = await openStore(machine, { ...SHARED, durability: 'none' });
    await expect(openStore(machine, SHARED)).rejects.toThrow("shared with the durability 'none'");
    await using reader = await openStore(machine, { ...SHARED, readOnly: true });
    await expect(reader.put('key', 'value')).rejects.toMatchObject({ code: 'DLE_READ_ONLY' });
  });

  it('finds the store from another copy of the module, and through a symbolic link', async () => {
    const place = temporaryFolder(onTestFinished);
    await symlink(place, join(place, 'link'));
    const built = new URL('../../dist/index.js', import.meta.url).href;
    const copy: { LogStore: typeof LogStore } = await import(built);
    expect(copy.LogStore).not.toBe(LogStore);
    await using one = await LogStore.open(join(place, 'link/data'), SHARED);
    await using two = await copy.LogStore.open(join(place, 'data'), SHARED);
    expect(two).toBe(one);
  });
});

describe('lockTimeoutMs', () => {
  it('gets the store when its holder closes it', async () => {
    const machine = new Machine();
    const holder = await openStore(machine);
    const waiting = openStore(machine, { lockTimeoutMs: 1_000 });
    await machine.clock.run(500);
    await holder.put('key', 'value');
    await holder.close();
    await machine.clock.run(100);
    await using store = await waiting;
    expect(textOf(store.getSync('key'))).toBe('value');
  });

  it('fails with DLE_LOCKED when the time is over, and not before', async () => {
    const machine = new Machine();
    await using _ = await openStore(machine);
    let failure: unknown;
    openStore(machine, { lockTimeoutMs: 300 }).catch((thrown: unknown) => {
      failure = thrown;
    });
    await machine.clock.run(298);
    expect(failure).toBeUndefined();
    await machine.clock.run(10);
    expect(failure).toBeInstanceOf(DleError);
    expect(isDleError(failure, 'DLE_LOCKED')).toBe(true);
  });

  it.each([-1, Number.NaN, '5'])('refuses %o', async (lockTimeoutMs) => {
    const opening = openStore(new Machine(), { lockTimeoutMs: lockTimeoutMs as number });
    await expect(opening).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  });
});
