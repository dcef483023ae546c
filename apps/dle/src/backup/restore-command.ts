import { dirname, join, resolve } from 'node:path';
import { showProgress, UsageError } from '@dle/cli-kit';
import { switchOption } from '@dle/cli-kit/internal';
import {
  type FurtherCommand,
  interruptible,
  withoutClusterOptions,
} from '@dle/client/internal/cli';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';

interface RestoreFlags {
  readonly file: string;
  readonly verify: boolean;
  readonly 'data-dir': string;
  readonly id: string;
  readonly advertise: string;
  readonly 'without-tokens': boolean;
  readonly 'with-tokens': boolean;
  readonly quiet: boolean;
}

export const restoreCommand: FurtherCommand = {
  command: 'restore <file>',
  describe: 'Create a new cluster of one node from a backup',
  builder: (yargs) =>
    withoutClusterOptions(yargs)
      .positional('file', { describe: 'A file written by "dle backup"' })
      .options({
        'data-dir': {
          describe: 'The data of the node goes to <data-dir>/node-<id>',
          type: 'string',
          requiresArg: true,
          default: 'data',
        },
        id: { describe: 'Id of the node', type: 'string', requiresArg: true, default: '1' },
        advertise: {
          describe: 'host:port at which others reach the node',
          type: 'string',
          requiresArg: true,
          default: '127.0.0.1:9001',
        },
        'without-tokens': switchOption('Leave out roles and tokens; clients then need no token'),
        'with-tokens': { ...switchOption('Keep roles and tokens, as by default'), hidden: true },
        verify: switchOption('Only test whether the file can be restored'),
        quiet: switchOption('Show no progress'),
      })
      .example([
        ['$0 restore today.backup --data-dir ./restored', 'create the data directory'],
        ['dle-server --id 1 --data-dir ./restored', 'start the node; others can join it'],
      ]),
  async handler(parsed) {
    const flags = parsed as unknown as RestoreFlags;
    const { file, verify, advertise: address } = flags;
    const id = Number(flags.id);
    if (!/^\d+$/.test(flags.id) || id < 1 || id > 0xffff_ffff) {
      throw new UsageError(`--id must be 1 or more, not '${flags.id}'`);
    }
    const port = /^.+:(\d{1,5})$/.exec(address)?.[1];
    if (port === undefined) {
      throw new UsageError(`--advertise takes host:port, such as 127.0.0.1:9001, not '${address}'`);
    }
    if (flags['with-tokens'] && flags['without-tokens']) {
      throw new UsageError('use either --with-tokens or --without-tokens');
    }
    const directory = join(resolve(flags['data-dir']), `node-${id}`);
    let done = { records: 0, bytes: 0, totalBytes: 0 };
    const hide = flags.quiet ? () => {} : showProgress(() => done);
    const progress = (bytes: number, totalBytes: number): void => {
      done = { records: 0, bytes, totalBytes };
    };
    const { restoreBackup, verifyBackup } = await import('@dle/server/internal');
    const node = { id, address, keepsTokens: !flags['without-tokens'] };
    const restored = await interruptible(({ stop }) =>
      verify
        ? verifyBackup(file, progress, stop)
        : restoreBackup(file, directory, node, progress, stop),
    ).finally(hide);
    if (verify) {
      process.stdout.write(`${file} can be restored: ${restored.records} records\n`);
      return;
    }
    const where = dirname(directory);
    process.stdout.write(
      `${restored.records} records are in ${directory}, a new cluster of one node. Start it with ` +
        `"dle-server --id ${id} --port ${port} --data-dir ${where}", and others with --join\n`,
    );
    process.stdout.write(
      restored.wantsTokens
        ? 'Clients need a token. If the old nodes had --admin-token-file, pass it to this one too\n'
        : 'Clients need no token, unless you start the node with --admin-token-file\n',
    );
    if (restored.level < NEWEST_CLUSTER_VERSION) {
      process.stdout.write(
        `The backup has cluster version ${restored.level}. Once the node runs, ` +
          '"dle upgrade finish" turns on all features of this release\n',
      );
    }
  },
};
