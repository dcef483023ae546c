import { UsageError } from '@dle/cli-kit';
import { switchOption } from '@dle/cli-kit/internal';
import type { ReadLevel } from '@dle/protocol';
import { READ_LEVELS } from '@dle/protocol/internal';
import type { Argv } from 'yargs';

export interface ReadLevelArguments {
  readonly level: ReadLevel | undefined;
  readonly stale: boolean;
}

export function withReadLevel<T>(yargs: Argv<T>): Argv<T & ReadLevelArguments> {
  return yargs
    .option('level', {
      describe:
        'Consistency level. ' +
        'linearizable: the leader confirms with a majority that it leads; lease: it answers alone; ' +
        'follower: any node answers, up to date with the leader; stale: any node answers with ' +
        'what it has [default: linearizable]',
      choices: READ_LEVELS,
      requiresArg: true,
    })
    .option('stale', switchOption('Same as --level stale'));
}

/** @throws UsageError */
export function readLevelOf({ level, stale }: ReadLevelArguments): ReadLevel {
  if (!stale) return level ?? 'linearizable';
  if (level !== undefined && level !== 'stale') {
    throw new UsageError(`--stale and --level ${level} exclude each other`);
  }
  return 'stale';
}
