import { readdirSync, readFileSync, type Stats, statSync } from 'node:fs';
import { isatty } from 'node:tty';
import { listOption, showProgress, UsageError } from '@dle/cli-kit';
import {
  complain,
  EXIT_FAILED,
  failureLine,
  isFile,
  isStandardInput,
  switchOption,
} from '@dle/cli-kit/internal';
import {
  type ClusterArguments,
  credentialsOf,
  type FurtherCommand,
  interruptible,
} from '@dle/client/internal/cli';
import { DleError, isDleError } from '@dle/common';
import { variableIn } from '@dle/common/internal';
import { type Address, DATABASES, isAddress, parseAddress, socketAt } from './address.js';
import type { Server } from './connection.js';
import type { Report } from './report.js';
import type { RunOptions } from './run.js';
import type { Scope } from './scope.js';

const DEFAULT_TIMEOUT_MS = 20_000;
/** The longest delay of a timer in Node. A longer one would fire at once. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

type Side = 'source' | 'target';

type Flags = ClusterArguments & {
  readonly [name in Side]: string;
} & { readonly [name in `${Side}-${'ca' | 'cert' | 'key' | 'name'}`]?: string } & {
  readonly [name in 'replace' | 'delete' | 'follow' | 'verify' | 'partial' | 'quiet']: boolean;
} & {
  readonly database?: readonly string[];
  readonly match?: readonly string[];
  readonly 'for-redis-6'?: boolean;
};

const FILE = { type: 'string', requiresArg: true, group: 'Security:' } as const;
const NODE = 'URL of the --redis-port of a node';

const EPILOGUE =
  'The exit code is 1 if a key was left out or has changed meanwhile. With --delete, --verify or ' +
  '--follow, it is 0 only if the target equals the source; expiries may differ by 5 seconds. ' +
  'Without them, the summary only names the keys that the source lacks.\n\n' +
  'A source that is Redis needs +@read +@connection +@transaction +info, and for replication ' +
  '+psync +replconf. Replication keeps what it has not yet written in the temporary folder. ' +
  '--follow waits two minutes for a server that is lost.';

export const importRedisCommand: FurtherCommand = copyCommand('target', {
  command: 'import-redis <source> <target>',
  describe: 'Copy the keys of a Redis or an RDB file into dle',
  source:
    'URL or Unix socket of a Redis or a dle, an RDB file, or - for standard input; DLE_SOURCE_PASSWORD can hold the password',
  target: NODE,
  examples: [
    ['$0 import-redis redis://old redis://node-1', 'copy all databases'],
    ['$0 import-redis rediss://user:@old/20 redis://node-1/3', 'copy one database, as a user'],
    ['$0 import-redis "unix:///run/redis.sock?db=3" redis://node-1', 'the same, by a socket'],
    ['$0 import-redis dump.rdb.gz redis://node-1 --match "bull:*"', 'copy some keys of a file'],
  ],
});

export const exportRedisCommand: FurtherCommand = copyCommand('source', {
  command: 'export-redis <source> <target>',
  describe: 'Copy the keys of dle to a Redis or an RDB file',
  source: NODE,
  target:
    'URL or Unix socket of a Redis, an RDB file, or - for standard output; DLE_TARGET_PASSWORD can hold the password',
  examples: [
    ['$0 export-redis redis://node-1 redis://new --follow', 'copy, and keep up with the writers'],
    ['$0 export-redis redis://node-1 dump.rdb', 'write a file for redis-server'],
    ['$0 export-redis redis://node-1 dump.rdb.gz', 'the same, with gzip'],
  ],
});

/**
 * Defines `import-redis` or `export-redis`. `dle` says which side is dle, and so uses the token and
 * the certificates of the other commands.
 */
function copyCommand(
  dle: Side,
  texts: Record<Side | 'command' | 'describe', string> & { examples: [string, string][] },
): FurtherCommand {
  const other = dle === 'source' ? 'target' : 'source';
  const forFile = switchOption(
    'Leave out the counters of streams, so that Redis before 7.2 loads the file',
  );
  return {
    command: texts.command,
    describe: texts.describe,
    builder: (yargs) =>
      yargs
        .positional('source', { describe: texts.source, type: 'string' })
        .positional('target', { describe: texts.target, type: 'string' })
        .options({
          replace: switchOption('Overwrite keys that the target has'),
          delete: switchOption('Also delete keys that only the target has; implies --replace'),
          follow: switchOption('Keep up with the writers, until Ctrl-C or SIGTERM'),
          verify: switchOption('Write nothing, and name the keys that differ'),
          partial: switchOption(
            dle === 'target'
              ? 'Exit with 0 even if functions, or keys that the target has, are left out'
              : 'Exit with 0 even if queues, machines, or keys that the target has, are left out',
          ),
          database: listOption('Only these databases, such as 0,3; several add up'),
          match: listOption('Only keys that match this pattern of SCAN; several add up'),
          ...(dle === 'source' ? { 'for-redis-6': forFile } : {}),
          quiet: switchOption('Show no progress'),
          [`${other}-ca`]: { ...FILE, describe: 'File with the CA certificates of the Redis' },
          [`${other}-cert`]: { ...FILE, describe: 'File with a client certificate for the Redis' },
          [`${other}-key`]: { ...FILE, describe: 'File with the key of that certificate' },
          'source-name': {
            ...FILE,
            describe: 'Name in the certificate of the source, if not its host',
          },
          'target-name': {
            ...FILE,
            describe: 'Name in the certificate of the target, if not its host',
          },
        })
        .describe('timeout', 'How long to wait for a reply [default: 20s]')
        .hide('endpoints')
        .example(texts.examples)
        .epilogue(EPILOGUE),
    handler: (parsed) => copy(dle, parsed as unknown as Flags),
  };
}

async function copy(dle: Side, flags: Flags): Promise<void> {
  // A URL may hold a password. The title replaces the arguments that `ps` shows to every user.
  if (`${flags.source}${flags.target}`.includes('@')) {
    process.title = `dle ${dle === 'target' ? 'import' : 'export'}-redis`;
  }
  const [source, target] = (['source', 'target'] as const).map((side) =>
    side === dle ? nodeOf(side, flags) : otherOf(side, flags),
  ) as [Server | string, Server | string];
  checkFlags(flags, source, target);
  const options = {
    source,
    target,
    dle,
    scope: scopeOf(flags, source, target),
    replaces: flags.replace || flags.delete || flags.follow,
    deletes: flags.delete,
    verifies: flags.verify,
    isForRedis6: flags['for-redis-6'] === true,
    timeoutMs: Math.min(flags.timeout ?? DEFAULT_TIMEOUT_MS, MAX_TIMEOUT_MS),
    say: (text: string) => complain('dle', text),
  };
  // The copier is imported only here, so that the other commands start faster.
  const { Report, runCopy } = await import('./run.js');
  const report = new Report({
    target: dle === 'target' ? 'dle' : 'Redis',
    verifies: flags.verify,
    isPartial: flags.partial,
    isStrict: flags.delete || flags.verify || flags.follow,
  });
  const out = typeof target === 'string' && !isFile(target) ? process.stderr : process.stdout;
  const hide = flags.quiet ? () => {} : showProgress(() => progressOf(report));
  const withSignals = flags.follow ? untilFinished : interruptible;
  try {
    await withSignals((signals) => runCopy({ ...options, ...signals }, report)).finally(hide);
  } catch (error) {
    const hasBegun = report.total + report.done > 0;
    if (hasBegun) out.write(report.summary());
    const name = flags.verify ? 'comparison' : dle === 'target' ? 'import' : 'export';
    const again = isDleError(error, 'DLE_INVALID_ARGUMENT') ? '' : ': run it again';
    const advice = hasBegun ? `; the ${name} is not complete${again}` : '';
    complain('dle', failureLine('dle', error) + advice);
    process.exitCode = EXIT_FAILED;
    return;
  }
  out.write(report.summary());
  if (!report.isComplete) process.exitCode = EXIT_FAILED;
}

/**
 * Runs `work` with signals for Ctrl-C. The first one lets the copy catch up and end, and a later
 * one aborts it.
 */
async function untilFinished(
  work: (signals: Pick<RunOptions, 'finish' | 'stop' | 'abort'>) => Promise<void>,
): Promise<void> {
  const [finishing, aborting] = [new AbortController(), new AbortController()];
  let firstAt: number | undefined;
  const onSignal = (): void => {
    if (firstAt === undefined) complain('dle', 'catching up; another Ctrl-C aborts');
    firstAt ??= performance.now();
    finishing.abort();
    // Signals within a second count as one, because the terminal and `npx` each deliver the same
    // Ctrl-C.
    if (performance.now() - firstAt > 1_000)
      aborting.abort(new DleError('DLE_ABORTED', 'interrupted'));
  };
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal);
  try {
    await work({ finish: finishing.signal, stop: aborting.signal, abort: aborting.signal });
  } finally {
    process.off('SIGINT', onSignal).off('SIGTERM', onSignal);
  }
}

function progressOf(report: Report): ReturnType<Parameters<typeof showProgress>[0]> {
  const { done: records, totalBytes, changes, inStepAt } = report;
  if (totalBytes !== undefined) return { records, bytes: report.readBytes, totalBytes };
  const lag =
    inStepAt !== undefined && `lag ${((performance.now() - inStepAt) / 1_000).toFixed(1)} s`;
  const text = lag ? `following: ${changes} changes, ${lag}` : undefined;
  return { records, totalRecords: report.total, bytes: report.bytes, totalBytes, text };
}

function checkFlags(flags: Flags, source: Server | string, target: Server | string): void {
  if (flags.verify && (flags.replace || flags.delete || flags.follow)) {
    throw new UsageError('--verify writes nothing: leave out --replace, --delete and --follow');
  }
  if (flags.follow && typeof source === 'string') {
    throw new UsageError('--follow needs a running source, and not a file');
  }
  if (typeof target === 'string' && (flags.follow || flags.delete || flags.verify)) {
    throw new UsageError(
      '--follow, --delete and --verify need a running target; import-redis --verify compares a file',
    );
  }
  if (flags['for-redis-6'] && typeof target !== 'string') {
    complain('dle', '--for-redis-6 has no effect: a running target gets what its version reads');
  }
  for (const [side, server] of [
    ['source', source],
    ['target', target],
  ] as const) {
    if (flags[`${side}-name`] === undefined || (typeof server !== 'string' && server.isTls))
      continue;
    throw new UsageError(`--${side}-name needs a ${side} that begins with rediss://`);
  }
}

function otherOf(side: Side, flags: Flags): Server | string {
  const address = addressOf(side, flags[side]);
  const [ca, cert, key] = (['ca', 'cert', 'key'] as const).map((kind) => {
    const flag = `${side}-${kind}` as const;
    const path = flags[flag];
    if (path === undefined) return undefined;
    if (!address?.isTls)
      throw new UsageError(`--${flag} needs a ${side} that begins with rediss://`);
    try {
      return readFileSync(path);
    } catch (cause) {
      throw new UsageError(`--${flag}: ${(cause as Error).message}`);
    }
  });
  if (address === undefined) return flags[side];
  const password =
    address.password ?? variableIn(process.env, `DLE_${side.toUpperCase()}_PASSWORD`);
  return { ...address, password, tls: { ca, cert, key }, tlsName: flags[`${side}-name`] };
}

/**
 * Returns the address in an operand, or undefined for a file or a standard stream. @throws
 * UsageError
 */
function addressOf(side: Side, text: string): Address | undefined {
  const isSource = side === 'source';
  if (isSource ? isStandardInput(text) : !isFile(text)) {
    if (!isatty(isSource ? 0 : 1)) return undefined;
    throw new UsageError(`the ${side} is a terminal: give it a pipe or a file`);
  }
  const found = statOf(text);
  if (found?.isSocket()) return socketAt(text);
  if (found?.isDirectory() && isSource) {
    throw new DleError('DLE_INVALID_ARGUMENT', explainFolder(text));
  }
  if (found !== undefined) return undefined;
  if (isAddress(text)) return parseAddress(side, text);
  if (!isSource) return undefined;
  throw new UsageError('the source must be a URL such as redis://host:6379, or a file that exists');
}

/**
 * Like `statSync`, but ignores errors: they would show the text, which may be a URL with a
 * password.
 */
function statOf(text: string): Stats | undefined {
  try {
    return statSync(text);
  } catch {
    return undefined;
  }
}

function explainFolder(path: string): string {
  const names = readdirSync(path);
  // If there are append-only files, an RDB file beside them has only the keys of an earlier moment.
  if (names.some((name) => /\.(?:aof|manifest)$|^appendonlydir$/.test(name))) {
    return (
      `${path} is a folder with append-only files, which only Redis can read: start redis-server ` +
      'on them with --appendonly yes, and give its URL as the source'
    );
  }
  const file = names.find((name) => /\.rdb(?:\.gz)?$/.test(name));
  return `${path} is a folder: name an RDB file${file === undefined ? '' : `, such as ${file} in it`}`;
}

function nodeOf(side: Side, flags: Flags): Server {
  const address = parseAddress(side, flags[side]);
  const { token, tls } = credentialsOf(address.isTls ? { ...flags, tls: true } : flags);
  const password = address.password ?? (token as string | undefined);
  const names = { tlsName: flags[`${side}-name`], caFlag: '--tls-ca' };
  return { ...address, ...names, password, isTls: Boolean(tls), tls: (tls || {}) as Server['tls'] };
}

function scopeOf(flags: Flags, ...sides: (Server | string)[]): Scope {
  const [from, into] = sides.map((side) => (typeof side === 'string' ? undefined : side.database));
  const listed = flags.database?.join();
  if (listed !== undefined && (from !== undefined || !/^\d{1,9}(?:,\d{1,9})*$/.test(listed))) {
    throw new UsageError('--database takes numbers such as 0,3, for a source whose URL names none');
  }
  const numbers = listed === undefined ? undefined : [...new Set(listed.split(',').map(Number))];
  const databases = from === undefined ? numbers : [from];
  if (into !== undefined && databases?.length !== 1) {
    throw new UsageError(
      'the target names a database, so the source or --database must name one too',
    );
  }
  if (databases?.some((database) => (into ?? database) >= DATABASES)) {
    throw new UsageError(
      `dle has the databases 0 to ${DATABASES - 1}: end the target with one, as in /1`,
    );
  }
  const match = flags.match?.map((pattern) => Buffer.from(pattern).toString('latin1'));
  return { databases, into, match };
}
