import { dirname } from 'node:path';
import { latin1 } from '@dle/common/internal';
import type { Loss, Repaired } from '../../src/repair/report.js';
import { LogStore } from '../../src/store/log-store.js';
import { verifyStore } from './check-files.js';
import { Broken } from './crash-failure.js';
import { copyDamaged } from './damaged-copy.js';
import { describeKey, isSameValue, type State } from './model.js';
import { TurnRunner } from './turn-runner.js';
import { stateOf } from './whole-reads.js';
import type { World } from './world.js';

const COPY = '/copy';
const MAX_ENDS = 6;
const LATEST_END = 400;
/** Shorter values may be equal by chance. */
const UNIQUE_BYTES = 8;

/**
 * Damages a copy of a closed store and repairs it, with crashes in between. The repaired store must
 * hold what was written, except for the losses in the report.
 */
export async function repairDamaged(world: World): Promise<void> {
  const { model, coverage, history } = world;
  const turns = new TurnRunner(world);
  const expected = model.stateAfter(model.count);
  history.add('repair a damaged copy');
  // That fault has ended with the life for which it was planned.
  world.vfs.unwritable = undefined;
  // A crash may have restored files that were deleted after the last repair.
  await turns.outcomeOf(removeCopy(world), 'remove the last copy');
  await turns.outcomeOf(copyDamaged(world, COPY), 'copy');
  const report = await repairThroughCrashes(world, turns);
  const { damage, lost } = report;
  history.add(`repaired: ${damage.length} damaged places, ${lost.length} losses`);
  coverage.count(outcomeOf(report));
  const options = { compaction: { automatic: false } };
  const opening = LogStore.open(COPY, options, componentsOf(world));
  const store = await turns.outcomeOf(opening, 'open what was repaired');
  compare(world, expected, stateOf(world, store), report);
  await verifyStore(world, turns, store);
  await turns.outcomeOf(store.close(), 'close what was repaired');
  await turns.outcomeOf(removeCopy(world), 'remove the copy');
}

async function removeCopy({ vfs }: World): Promise<void> {
  const paths = vfs.paths.filter((path) => path.startsWith(`${COPY}/`));
  for (const path of paths) vfs.unlinkSync(path);
  // A crash during the next repair must not restore the report of this one.
  for (const directory of new Set(paths.map(dirname))) await vfs.syncDirectory(directory);
}

async function repairThroughCrashes(world: World, turns: TurnRunner): Promise<Repaired> {
  const { vfs, dice, time, history, coverage } = world;
  for (let ends = 0; ; ends++) {
    const isToEnd = ends < MAX_ENDS && dice.chance(0.6);
    const at = dice.magnitude(LATEST_END);
    const kind = dice.chance(0.7) ? 'crashAtOperation' : 'killAtOperation';
    vfs.plan(isToEnd ? { [kind]: at } : {});
    try {
      const repairing = LogStore.repair(COPY, {}, componentsOf(world));
      const report = await turns.outcomeOf(repairing, 'repair');
      vfs.plan({});
      // If a repair was interrupted in its last step, the next one returns its report.
      return report.earlier[0] ?? report;
    } catch (cause) {
      if (!vfs.down) throw new Broken(`repair failed without a reason: ${cause}`, { cause });
    }
    history.add(`the repair ends in ${vfs.end?.operation}`);
    coverage.count('repair interrupted');
    coverage.countEnd(vfs.end!);
    time.forget();
    await time.turn();
    vfs.restart();
  }
}

function outcomeOf({ damage, lost }: Repaired) {
  if (damage.length === 0) return 'repair of an undamaged store';
  if (lost.length === 0) return 'repair without a loss';
  if (lost.every(({ keys }) => keys !== undefined)) return 'repair with all lost keys reported';
  return 'repair with lost ranges reported';
}

function compare(world: World, expected: State, found: State, { lost }: Repaired): void {
  const isUnknown = lost.some(({ keys }) => keys === undefined);
  const isStale = lost.some(({ mayBeStale }) => mayBeStale);
  const named = namesOf(lost);
  for (const key of new Set([...expected.keys(), ...found.keys()])) {
    const [right, shown] = [expected.get(key), found.get(key)];
    const name = describeKey(key);
    if (isSameValue(right, shown)) {
      const isNamed = named.has(key) && (right?.length ?? 0) >= UNIQUE_BYTES;
      if (isNamed) throw new Broken(`${name} is reported as lost, but exists`);
      continue;
    }
    if (shown !== undefined && !world.versions.has(key, shown)) {
      throw new Broken(`${name} has a value that was never written`);
    }
    if (!isUnknown && !named.has(key)) throw new Broken(`${name} is lost, but not reported`);
    if (shown !== undefined && !isStale) throw new Broken(`${name} is stale, but not reported`);
  }
}

function namesOf(lost: readonly Loss[]): Set<string> {
  const keys = lost.flatMap((loss) => loss.keys ?? []);
  return new Set(keys.map(({ key }) => latin1(key)));
}

function componentsOf({ disk, time, storeRandom }: World) {
  return { vfs: disk, clock: time.ofProcess, random: storeRandom };
}
