/** The directory of regular backups: names, times, and which backups are deleted. */
import { readdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { UsageError } from '@dle/cli-kit';
import { complain, failureLine } from '@dle/cli-kit/internal';

const DAY_MS = 86_400_000;
/** The units of `--keep`. There is none for minutes or months, because `m` could mean either. */
const UNITS: Readonly<Record<string, number>> = { h: 3_600_000, d: DAY_MS, w: 7 * DAY_MS };
const NAME = /^dle-(\d{4}-\d\d-\d\d)T(\d\d)(\d\d)(\d\d)Z\.backup$/;
const UNFINISHED = /^dle-\d{4}-\d\d-\d\dT\d{6}Z\.backup\.(partial|verifying)$/;

/**
 * The retention rule: a backup is deleted if it is not among the `newest` ones, and is older than
 * `ageMs`.
 */
export interface Keep {
  readonly newest: number;
  readonly ageMs: number;
}

/** @throws UsageError */
export function parseKeep(text: string): Keep {
  const [, digits = '', unit] = /^(\d+)([hdw]?)$/.exec(text) ?? [];
  const value = Number(digits);
  if (!Number.isSafeInteger(value) || value < 1) {
    const wanted = 'a number of backups, such as 14, or a time, such as 48h, 14d or 8w';
    throw new UsageError(`--keep takes ${wanted}, not '${text}'`);
  }
  // Keep one earlier backup in any case: if the clock is wrong, all of them may seem too old.
  if (unit) return { newest: 2, ageMs: value * UNITS[unit]! };
  return { newest: value, ageMs: Number.NEGATIVE_INFINITY };
}

export function nameOfBackup(time: number): string {
  return `dle-${new Date(time).toISOString().replace(/\..*|:/g, '')}Z.backup`;
}

/** Returns the time in the name of a backup. Undefined for all other files. */
function timeOf(name: string): number | undefined {
  const [, day, hour, minute, second] = NAME.exec(name) ?? [];
  const time = Date.parse(`${day}T${hour}:${minute}:${second}Z`);
  return Number.isNaN(time) ? undefined : time;
}

/**
 * Returns the backups to delete after the backup `made`. Names with a time in the future are from a
 * wrong clock. They count as older than all others, because they would otherwise displace each new
 * backup.
 */
export function obsoleteBackups(
  names: readonly string[],
  made: string,
  now: number,
  { newest, ageMs }: Keep,
): string[] {
  const others = names
    .flatMap((name) => {
      const time = name === made ? undefined : timeOf(name);
      return time === undefined ? [] : [{ name, time, isFromFuture: time > now }];
    })
    .sort((a, b) => Number(a.isFromFuture) - Number(b.isFromFuture) || b.time - a.time);
  return others.flatMap(({ name, time }, index) =>
    index + 1 >= newest && now - time > ageMs ? [name] : [],
  );
}

/** Returns when the last backup was made, or undefined if there is none. */
export async function lastBackupTime(directory: string, now: number): Promise<number | undefined> {
  const times = (await filesIn(directory)).flatMap((name) => timeOf(name) ?? []);
  return times.filter((time) => time <= now).sort((a, b) => b - a)[0];
}

/** Deletes old backups after the backup `made`. */
export async function tidyBackups(directory: string, made: string, keep: Keep): Promise<void> {
  const obsolete = obsoleteBackups(await filesIn(directory), made, Date.now(), keep);
  for (const name of obsolete) await unlink(join(directory, name));
}

/** Deletes what interrupted runs have left, except for the backup `resumed` and those in progress. */
export async function tidyUnfinished(directory: string, resumed?: string): Promise<void> {
  const { removeUnfinished } = await import('@dle/server/internal');
  for (const name of await readdir(directory)) {
    if (!UNFINISHED.test(name) || name === `${resumed}.partial`) continue;
    await removeUnfinished(join(directory, name)).catch((thrown: unknown) => {
      complain('dle', `${name} could not be deleted: ${failureLine('dle', thrown)}`);
    });
  }
}

async function filesIn(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map(({ name }) => name);
}
