import { once } from 'node:events';
import { UsageError } from '@dle/cli-kit';
import { operand, textOption } from '@dle/cli-kit/internal';
import {
  type FurtherCommand,
  interruptible,
  withoutClusterOptions,
} from '@dle/client/internal/cli';
import { parsePlace } from '../open/place.js';

interface ConsoleFlags {
  readonly directory: string;
  readonly port: string | undefined;
}

export const consoleCommand: FurtherCommand = {
  command: 'console <directory>',
  describe: 'Show the console for the directory of an application, until Ctrl-C',
  builder: (yargs) =>
    withoutClusterOptions(yargs)
      .positional('directory', operand('The directory that the application opens'))
      .option('port', textOption('The port on 127.0.0.1 [default: any free one]'))
      .example('$0 console ./data', 'whether the application runs or not'),
  async handler(parsed) {
    const { directory, port = '0' } = parsed as unknown as ConsoleFlags;
    if (!/^\d+$/.test(port) || Number(port) > 65_535) {
      throw new UsageError(`--port must be a whole number from 0 to 65535, not '${port}'`);
    }
    const place = parsePlace(directory);
    if (!('directory' in place)) {
      throw new UsageError('each node of a cluster serves its own console, at its --http');
    }
    // Loaded here, because the other commands do not need the store.
    const { Relay } = await import('./relay.js');
    await interruptible(async ({ stop }) => {
      await using relay = await Relay.open(place.directory, Number(port), stop);
      console.log(`The console of ${directory} is at ${relay.url}\nCtrl-C stops it.`);
      if (!stop.aborted) await once(stop, 'abort');
    });
  },
};
