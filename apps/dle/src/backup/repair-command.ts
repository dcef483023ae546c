import { join, resolve } from 'node:path';
import { showProgress } from '@dle/cli-kit';
import { bytesToJson, print, switchOption } from '@dle/cli-kit/internal';
import {
  type FurtherCommand,
  interruptible,
  withoutClusterOptions,
} from '@dle/client/internal/cli';
import { DleError } from '@dle/common';
import type { RepairReport } from '@dle/storage';

interface RepairFlags {
  readonly directory: string;
  readonly json: boolean;
  readonly quiet: boolean;
}

/** The command needs no confirmation, because the damaged files are kept. */
export const repairCommand: FurtherCommand = {
  command: 'repair <directory>',
  describe: 'Repair a damaged directory or single node, and report what is lost',
  builder: (yargs) =>
    withoutClusterOptions(yargs)
      .positional('directory', { describe: 'The directory of open(), or the --data-dir of a node' })
      .options({
        json: switchOption('Print the report as JSON'),
        quiet: switchOption('Show no progress'),
      })
      .example([['$0 repair ./data', 'save all records that are not damaged']]),
  async handler(parsed) {
    const flags = parsed as unknown as RepairFlags;
    const folder = await nodeFolderIn(resolve(flags.directory));
    let done = { records: 0, bytes: 0, totalBytes: 0 };
    const hide = flags.quiet ? () => {} : showProgress(() => done);
    const { describeLosses, repairNode } = await import('@dle/server/internal');
    const report = await interruptible(({ stop }) =>
      repairNode(folder, {
        signal: stop,
        onProgress: ({ doneBytes, totalBytes }) => {
          done = { records: 0, bytes: doneBytes, totalBytes };
        },
      }),
    ).finally(hide);
    if (flags.json) {
      const shown = (_: string, value: unknown): unknown =>
        value instanceof Uint8Array ? bytesToJson(value) : value;
      return print(`${JSON.stringify(report, shown)}\n`);
    }
    const describe = ({ lost, notes = [], keptAside }: RepairReport['earlier'][number]) => [
      ...(lost.length === 0 ? ['No data is lost.'] : describeLosses(lost)),
      ...notes,
      ...(keptAside === undefined ? [] : [`The damaged files are in ${keptAside}.`]),
    ];
    // A repair that was interrupted in its last step could not print its report.
    const earlier = report.earlier.slice(-1).flatMap(describe);
    const lines =
      report.damage.length > 0
        ? [`${flags.directory} is repaired.`, ...describe(report)]
        : [
            `${flags.directory} is not damaged.`,
            ...(earlier[0] ? ['Its last repair has reported:'] : []),
            ...earlier,
          ];
    return print(`${lines.join('\n')}\n`);
  },
};

async function nodeFolderIn(directory: string): Promise<string> {
  const { NodeVfs, refuseOtherDatabase } = await import('@dle/storage/internal');
  await refuseOtherDatabase(directory, 'node');
  const names = (await new NodeVfs().list(directory)).filter((name) => /^node-\d+$/.test(name));
  if (names.length === 1) return join(directory, names[0]!);
  const message =
    names.length === 0
      ? `${directory} has no database: check the path`
      : `${directory} has the data of several nodes: start them, and they repair each other`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
