import { mkdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { showProgress, UsageError } from '@dle/cli-kit';
import {
  complain,
  failureLine,
  GZIP_ENDING,
  switchOption,
  textOption,
} from '@dle/cli-kit/internal';
import {
  type ClusterArguments,
  type FurtherCommand,
  interruptible,
  withClient,
} from '@dle/client/internal/cli';
import type { DleError } from '@dle/common';
import type { BackupProgress } from '@dle/server/internal';
import {
  type Keep,
  lastBackupTime,
  nameOfBackup,
  parseKeep,
  tidyBackups,
  tidyUnfinished,
} from './kept-backups.js';

interface BackupFlags extends ClusterArguments {
  readonly file: string;
  readonly verify: boolean;
  readonly every: string | undefined;
  readonly keep: string | undefined;
  readonly quiet: boolean;
}

const UNITS: Readonly<Record<string, number>> = { m: 60_000, h: 3_600_000, d: 86_400_000 };
const DEFAULT_KEEP = parseKeep('7');
/** Backoff after a failed backup, in milliseconds. */
const RETRY_MS = 300_000;

export const backupCommand: FurtherCommand = {
  command: 'backup <file>',
  describe: 'Write all data, as of one moment, to a file for "dle restore"',
  builder: (yargs) =>
    yargs
      .positional('file', {
        describe: 'The new file; with --every or --keep, the directory of the files',
      })
      .options({
        verify: switchOption('Test the backup by restoring it into a temporary directory'),
        every: textOption('Make a backup at this interval, such as 6h or 1d, until Ctrl-C'),
        keep: textOption(
          'Retention in a directory: keep this many backups, such as 14, or those up to ' +
            `this age, such as 14d or 8w [default with --every: ${DEFAULT_KEEP.newest}]`,
        ),
        quiet: switchOption('Show no progress'),
      })
      .example([
        ['$0 backup today.backup --verify', ''],
        ['$0 backup /backups --every 1d --keep 14d --verify', 'a backup each day, until Ctrl-C'],
        ['$0 backup /backups --keep 14d', 'one backup, for example from cron'],
      ])
      .epilogue(
        'To resume an interrupted backup to a file, run the command again within ten minutes.',
      ),
  handler(parsed) {
    const flags = parsed as unknown as BackupFlags;
    return interruptible(async ({ stop }) => {
      const keep = flags.keep === undefined ? undefined : parseKeep(flags.keep);
      if (flags.every !== undefined) return repeatedly(flags, keep ?? DEFAULT_KEEP, stop);
      const isDirectory = (await stat(flags.file).catch(() => undefined))?.isDirectory() === true;
      if (isDirectory && keep === undefined) {
        throw new UsageError(`${flags.file} is a directory: name a file in it, or add --keep`);
      }
      if (isDirectory) return inDirectory(flags, keep!, stop);
      if (keep !== undefined) {
        complain('dle', `--keep has no effect: ${flags.file} is not an existing directory`);
      }
      // A backup is never compressed, because every release must be able to restore it.
      if (GZIP_ENDING.test(flags.file))
        complain('dle', `${flags.file} is not compressed, despite its name`);
      return once(flags, flags.file, stop);
    });
  },
};

/** Makes one backup. With `keep`, it then deletes the old ones beside it. */
async function once(
  flags: BackupFlags,
  path: string,
  signal: AbortSignal,
  keep?: Keep,
): Promise<void> {
  const { verify, quiet, timeout: timeoutMs } = flags;
  const { backUp } = await import('./back-up.js');
  let done: BackupProgress = { records: 0, bytes: 0, totalBytes: 0 };
  const onProgress = (progress: BackupProgress): void => {
    done = progress;
  };
  const onUnnoted = ({ message }: DleError): void =>
    complain('dle', `the metrics do not show this backup: ${message}`);
  const written = await withClient(flags, (client) => {
    const hide = quiet ? () => {} : showProgress(() => done);
    return backUp(client, path, { verify, timeoutMs, signal, onProgress, onUnnoted }).finally(hide);
  });
  const what = `${path}: ${written.records} records, as of index ${written.index}`;
  if (keep !== undefined) await tidy(dirname(path), basename(path), keep);
  process.stdout.write(verify ? `${what}; verified\n` : `${what}\n`);
}

/**
 * Makes a backup at regular intervals, also across restarts of this command. A failed backup does
 * not end the loop.
 */
async function repeatedly(flags: BackupFlags, keep: Keep, signal: AbortSignal): Promise<void> {
  const directory = flags.file;
  const everyMs = intervalIn(flags.every!);
  await mkdir(directory, { recursive: true });
  const lastAt = await lastBackupTime(directory, Date.now());
  let dueAt = lastAt === undefined ? Date.now() : lastAt + everyMs;
  if (dueAt > Date.now()) {
    const [last, next] = [lastAt!, dueAt].map((time) => new Date(time).toISOString());
    process.stdout.write(`the last backup is from ${last}; the next one is at ${next}\n`);
  }
  // A failed backup keeps its name, so that the next attempt resumes it.
  let name: string | undefined;
  while (true) {
    // The clock may have been set back in the meantime.
    const restMs = Math.min(Math.max(0, dueAt - Date.now()), everyMs);
    await sleep(restMs, undefined, { signal }).catch(() => {});
    if (signal.aborted) return;
    const startedAt = Date.now();
    name ??= nameOfBackup(startedAt);
    dueAt = startedAt + everyMs;
    try {
      await tidyUnfinished(directory, name);
      await once(flags, join(directory, name), signal, keep);
      name = undefined;
    } catch (thrown) {
      if (signal.aborted) return;
      const waitMs = Math.min(everyMs, RETRY_MS);
      dueAt = startedAt + waitMs;
      const when = `${waitMs / 60_000} min`;
      complain('dle', `${failureLine('dle', thrown)}; next attempt in ${when}`);
    }
  }
}

/** Makes one backup in an existing directory, for example from cron. */
async function inDirectory(flags: BackupFlags, keep: Keep, signal: AbortSignal): Promise<void> {
  await tidyUnfinished(flags.file);
  try {
    await once(flags, join(flags.file, nameOfBackup(Date.now())), signal, keep);
  } finally {
    // The next run has another name, so it cannot resume this one.
    await tidyUnfinished(flags.file);
  }
}

/** Deletes old backups. A failure is only reported, because the new backup is valid anyway. */
async function tidy(directory: string, made: string, keep: Keep): Promise<void> {
  await tidyBackups(directory, made, keep).catch((thrown: unknown) => {
    complain('dle', `old backups could not be deleted: ${failureLine('dle', thrown)}`);
  });
}

function intervalIn(text: string): number {
  const [, number = '', unit = ''] = /^(\d+)([mhd])$/.exec(text) ?? [];
  const ms = Number(number) * (UNITS[unit] ?? 0);
  if (ms > 0 && ms < 2 ** 31) return ms;
  throw new UsageError(`--every takes a time from 1m to 24d, such as 6h, not '${text}'`);
}
