import { bytesToJson, print, switchOption, tsvWriter } from '@dle/cli-kit/internal';
import type { Argv, CommandModule } from 'yargs';
import { NO_TIMEOUT_MS } from '../../base/duration.js';
import type { Change, WatchEvent } from '../../watch/watch.js';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { revisionOf } from '../conditions.js';
import { interruptible } from '../interruption.js';
import { parseLimit, type RangeArguments, rangeOf, withRange } from '../key-range.js';
import { shown } from '../labels.js';

interface WatchArguments extends ClusterArguments, RangeArguments {
  readonly after: number | undefined;
  readonly initial: boolean;
  readonly limit: number | undefined;
  readonly json: boolean;
}

export const watchCommand: CommandModule<ClusterArguments, WatchArguments> = {
  command: 'watch [prefix]',
  describe: 'Print each change of keys as it happens, until Ctrl-C',
  builder: (yargs) =>
    withRange(yargs)
      .hide('timeout')
      .option('after', {
        describe: 'Start after this revision [default: the next change]',
        type: 'string',
        requiresArg: true,
        coerce: revisionOf('--after'),
      })
      .option('initial', switchOption('Start with the existing keys'))
      .option('limit', {
        describe: 'End after this number of changes',
        type: 'string',
        requiresArg: true,
        coerce: parseLimit,
      })
      .option(
        'json',
        switchOption('Print {"revision":…,"reset":…,"changes":[…]}, a line for each revision'),
      )
      .example([
        ['$0 watch flags/ --initial', ''],
        ['$0 watch config --limit 1 && ./reload.sh', 'wait for the next change'],
      ]) as unknown as Argv<WatchArguments>,
  handler: (options) =>
    interruptible(async ({ stop }) => {
      const range = rangeOf(options);
      const { after, initial, limit = Number.POSITIVE_INFINITY, json } = options;
      const watchOptions = { after, initial, signal: stop };
      await withClient({ ...options, timeout: NO_TIMEOUT_MS }, async (client) => {
        let count = 0;
        try {
          for await (const event of client.watch(range, watchOptions)) {
            const text = json ? jsonOf(event) : textOf(event);
            if (text !== '') await print(text);
            count += event.changes.length;
            if (count >= limit) return;
          }
        } catch (thrown) {
          if (!stop.aborted) throw thrown;
        }
      });
    }),
};

/** Formats changes as `revision<TAB>put<TAB>key<TAB>value`, with the escapes of `dle dump`. */
function textOf({ revision, reset, changes }: WatchEvent): string {
  const lines = changes.map((change) => {
    const record = Buffer.from(tsvWriter.format(shown(change)));
    // A script must not take the label for a value that was put.
    const type = change.label === undefined ? change.type : 'redis';
    return `${change.revision}\t${type}\t${record}`;
  });
  return (reset ? `${revision}\treset\n` : '') + lines.join('');
}

function jsonOf({ revision, reset, changes }: WatchEvent): string {
  return `${JSON.stringify({ revision, reset, changes: changes.map(fieldsOf) })}\n`;
}

function fieldsOf(change: Change): object {
  const { type, key, label, revision } = change;
  const value = label === undefined ? change.value : undefined;
  return { type, key: bytesToJson(key), value: value && bytesToJson(value), label, revision };
}
