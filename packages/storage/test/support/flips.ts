import { isDleError } from '@dle/common';
import { expect } from 'vitest';
import type { LogStore } from '../../src/index.js';
import { DIRECTORY, type Machine } from './logs.js';
import { openStore, textOf } from './stores.js';
import { stride } from './stride.js';

/** Files in memory are never mapped, so the addon would make little difference. */
export const IS_THOROUGH: boolean = process.env.DLE_NATIVE !== 'require';
const WIDE_STEP = 16;

/** Factor for the steps in a quick run. */
export const STRIDE: number = stride(7);

/** Files without data of the store. */
const OTHERS = ['lock', 'reserve'];

/** Number of stores with each outcome after a change of one bit. */
export interface Outcomes {
  /** The store could not be opened. */
  refused: number;
  found: number;
  harmless: number;
}

/**
 * Changes one bit in every `step`th byte of a closed store that holds `model`. The store must never
 * return wrong data, and errors must name the file and the offset. In files that are not `chosen`,
 * changes only one byte in sixteen. Quick runs change fewer.
 */
export async function flipEverything(
  machine: Machine,
  model: ReadonlyMap<string, string>,
  { chosen = /./, step = 1 }: { readonly chosen?: RegExp; readonly step?: number } = {},
): Promise<Outcomes> {
  const names = (await machine.vfs.list(DIRECTORY)).filter((name) => !OTHERS.includes(name)).sort();
  const pristine = new Map(
    names.map((name) => [name, machine.vfs.contentOf(`${DIRECTORY}/${name}`)]),
  );
  const outcomes: Outcomes = { refused: 0, found: 0, harmless: 0 };
  for (const [name, content] of pristine) {
    const path = `${DIRECTORY}/${name}`;
    // Changes only few bytes in the empty end of a segment or block.
    const blank = content.lastIndexOf(content.findLast((byte) => byte !== 0)!) + 1;
    const distance = STRIDE * (IS_THOROUGH && chosen.test(name) ? step : WIDE_STEP);
    for (
      let offset = 0;
      offset < content.length;
      offset += offset < blank ? distance : 509 * STRIDE
    ) {
      await restore(machine, pristine);
      machine.vfs.flipBit(path, offset, offset % 8);
      outcomes[await outcomeOf(machine, model, path, offset)]++;
    }
  }
  return outcomes;
}

async function outcomeOf(
  machine: Machine,
  model: ReadonlyMap<string, string>,
  path: string,
  offset: number,
): Promise<keyof Outcomes> {
  try {
    const store = await openStore(machine, { compaction: { automatic: false } });
    const damaged = expectTruth(store, model);
    const { damage, harmless } = await store.verify();
    await store.close();
    const where = [...damage, ...harmless].find(({ file }) => file === path);
    expect(where, `${path} at ${offset}`).toBeDefined();
    if (damaged > 0) expect(damage).toHaveLength(1);
    // The error has the offset of the change, or of the checksummed part that contains it.
    expect(where!.offset).toBeLessThanOrEqual(offset);
    expect(where!.offset).toBeGreaterThan(offset - 16_384);
    return damage.length > 0 ? 'found' : 'harmless';
  } catch (thrown) {
    if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
    expect(thrown.message).toContain(`${path} at byte`);
    return 'refused';
  }
}

/**
 * Checks that each read returns the written value or reports damage. Returns how many reads did.
 */
function expectTruth(store: LogStore, model: ReadonlyMap<string, string>): number {
  let damaged = 0;
  const target = new Uint8Array(4_096);
  for (let i = 0; i < 25; i++) {
    const key = `key ${i}`;
    const reads: (() => string | undefined)[] = [
      () => textOf(store.getSync(key)),
      () => textOf(store.getView(key)),
      () => {
        const length = store.getInto(key, target);
        return length < 0 ? undefined : textOf(target.subarray(0, length));
      },
    ];
    for (const read of reads) {
      try {
        const found = read();
        // Calling `expect` a million times would take most of the time.
        if (found !== model.get(key)) expect(found, key).toBe(model.get(key));
      } catch (thrown) {
        if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
        damaged++;
      }
    }
  }
  return damaged;
}

/** Restores the original files and deletes all others. */
async function restore({ vfs }: Machine, pristine: ReadonlyMap<string, Uint8Array>): Promise<void> {
  for (const name of await vfs.list(DIRECTORY)) await vfs.unlink(`${DIRECTORY}/${name}`);
  for (const [name, content] of pristine) {
    const file = vfs.createSync(`${DIRECTORY}/${name}`);
    file.writeSync([content], 0);
    await file.close();
  }
}
