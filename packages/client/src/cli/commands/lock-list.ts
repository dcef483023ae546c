import type { Argv, CommandModule } from 'yargs';
import { printable } from '../../queue/queue.js';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { table } from '../table.js';

interface ListArguments extends ClusterArguments {
  readonly prefix: string | undefined;
}

const HEADINGS = ['lock', 'holder', 'since', 'waiting', 'token'];

/** `dle lock --list`. It takes other operands than `dle lock`, so it is a command of its own. */
export const lockListCommand: CommandModule<ClusterArguments, ListArguments> = {
  command: 'lock [prefix]',
  describe: 'List the locks that are held',
  builder: (yargs) =>
    yargs
      .usage('$0 lock --list [prefix]\n\nList the locks that are held')
      .option('list', { describe: 'List the locks, and take none', type: 'boolean' })
      .positional('prefix', {
        describe: 'Only locks whose names begin with this text',
        type: 'string',
      }) as unknown as Argv<ListArguments>,
  async handler(options) {
    await withClient(options, async (client) => {
      const rows: string[][] = [];
      for await (const lock of client.locks({ prefix: options.prefix ?? '' })) {
        const { key, holder = `session ${lock.session}`, since, waiting, token } = lock;
        const time = since === undefined ? '-' : new Date(since).toISOString();
        rows.push([`${key}`, holder, time, `${waiting}`, `${token}`].map(printable));
      }
      process.stdout.write(table(HEADINGS, rows));
    });
  },
};
