import { readFileSync } from 'node:fs';
import {
  complain,
  EXIT_FAILED,
  failureLine,
  showProgress,
  switchOption,
  UsageError,
  variableIn,
} from '@dle/cli-kit';
import {
  type ClusterArguments,
  credentialsOf,
  type FurtherCommand,
  interruptible,
} from '@dle/client/cli';
import { parseAddress } from './address.js';
import type { Server } from './connection.js';
import { importRedis } from './import.js';
import { Report } from './report.js';
import { DATABASES, type Move } from './survey.js';

const DEFAULT_TIMEOUT_MS = 20_000;
/** A longer timer of Node fires at once. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

interface ImportFlags extends ClusterArguments {
  readonly source: string;
  readonly target: string;
  readonly replace: boolean;
  readonly quiet: boolean;
  readonly 'source-ca'?: string;
  readonly 'source-cert'?: string;
  readonly 'source-key'?: string;
}

const FILE = { type: 'string', requiresArg: true, group: 'Security:' } as const;

export const importRedisCommand: FurtherCommand = {
  command: 'import-redis <source> <target>',
  describe: 'Copy the keys of a running Redis into dle',
  builder: (yargs) =>
    yargs
      .positional('source', {
        describe: 'URL of the Redis; DLE_SOURCE_PASSWORD can hold its password',
        type: 'string',
      })
      .positional('target', { describe: 'URL of the --redis-port of a node', type: 'string' })
      .options({
        replace: switchOption('Overwrite keys that dle has'),
        quiet: switchOption('Show no progress'),
        'source-ca': { ...FILE, describe: 'File with the CA certificates of the Redis' },
        'source-cert': { ...FILE, describe: 'File with a client certificate for the Redis' },
        'source-key': { ...FILE, describe: 'File with the key of that certificate' },
      })
      .describe('timeout', 'How long to wait for a reply [default: 20s]')
      .hide('endpoints')
      .example([
        ['$0 import-redis redis://old redis://node-1', 'copy all databases'],
        ['$0 import-redis rediss://user:secret@old/20 redis://node-1/3', 'copy one database'],
      ]),
  async handler(parsed) {
    const flags = parsed as unknown as ImportFlags;
    const source = sourceOf(flags);
    const target = targetOf(flags);
    const only = moveOf(source, target);
    const timeoutMs = Math.min(flags.timeout ?? DEFAULT_TIMEOUT_MS, MAX_TIMEOUT_MS);
    const options = { source, target, only, timeoutMs, replaces: flags.replace };
    const report = new Report();
    const progress = () => ({
      records: report.done,
      totalRecords: report.total,
      bytes: report.bytes,
      totalBytes: undefined,
    });
    const hide = flags.quiet ? () => {} : showProgress(progress);
    try {
      await interruptible((signals) => importRedis({ ...options, ...signals }, report)).finally(
        hide,
      );
    } catch (error) {
      const hasBegun = report.total > 0;
      if (hasBegun) process.stdout.write(report.summary());
      const advice = hasBegun ? '; the import is not complete: run it again' : '';
      complain('dle', failureLine('dle', error) + advice);
      process.exitCode = EXIT_FAILED;
      return;
    }
    process.stdout.write(report.summary());
    if (!report.isComplete) process.exitCode = EXIT_FAILED;
  },
};

function sourceOf(flags: ImportFlags): Server {
  const address = parseAddress('source', flags.source);
  const [ca, cert, key] = (['source-ca', 'source-cert', 'source-key'] as const).map((flag) => {
    const path = flags[flag];
    if (path === undefined) return undefined;
    if (!address.isTls) throw new UsageError(`--${flag} needs a source that begins with rediss://`);
    try {
      return readFileSync(path);
    } catch (cause) {
      throw new UsageError(`--${flag}: ${(cause as Error).message}`);
    }
  });
  const password = address.password ?? variableIn(process.env, 'DLE_SOURCE_PASSWORD');
  return { ...address, password, tls: { ca, cert, key } };
}

/** The token and the certificates come from the same options as in the other commands. */
function targetOf(flags: ImportFlags): Server {
  const address = parseAddress('target', flags.target);
  const { token, tls } = credentialsOf(address.isTls ? { ...flags, tls: true } : flags);
  const password = address.password ?? (token as string | undefined);
  return { ...address, password, isTls: Boolean(tls), tls: (tls || {}) as Server['tls'] };
}

function moveOf({ database: from }: Server, { database: to = from }: Server): Move | undefined {
  if (to === undefined) return undefined;
  if (from === undefined) {
    throw new UsageError('the target names a database, so the source must name one too');
  }
  if (to < DATABASES) return { from, to };
  throw new UsageError(
    `dle has the databases 0 to ${DATABASES - 1}: end the target with one, as in /1`,
  );
}
