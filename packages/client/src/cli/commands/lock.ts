import { randomUUID } from 'node:crypto';
import type { Server } from 'node:net';
import { UsageError } from '@dle/cli-kit';
import { complain, operand } from '@dle/cli-kit/internal';
import { isDleError } from '@dle/common';
import { MAX_SESSION_TTL_MS, MIN_SESSION_TTL_MS } from '@dle/protocol/internal';
import type { Argv, CommandModule } from 'yargs';
import { describeDuration, NO_TIMEOUT_MS } from '../../base/duration.js';
import { Client } from '../../client.js';
import type { Lock } from '../../sessions/locks.js';
import type { Session } from '../../sessions/session.js';
import { ChildCommand, Signals } from '../child-command.js';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { TOKEN_VARIABLE } from '../conditions.js';
import { durationOf } from '../duration.js';
import { LockGuard } from '../lock-guard.js';

interface LockArguments extends ClusterArguments {
  readonly name: string;
  readonly ttl: number | undefined;
}

interface Holding {
  readonly lock: Lock;
  /** The session of the lock. It holds nothing else. */
  readonly session: Session;
  /** See `LockGuard`. */
  readonly presence: Server | undefined;
}

/** The lock was not free in time. Same exit code as `timeout`. */
const EXIT_TAKEN = 124;
/** The lock was lost, and the command was stopped. */
const EXIT_LOST = 125;

/** Defines `dle lock`. `program` is the command to run, with its arguments. */
export const lockCommand = (
  program: readonly string[],
): CommandModule<ClusterArguments, LockArguments> => ({
  command: 'lock <name> <command..>',
  describe: 'Run a command while holding a lock',
  builder: (yargs) =>
    yargs
      .usage('$0 lock <name> -- <command..>\n\nRun a command while holding a lock')
      .option('timeout', {
        describe: 'How long to wait for the lock; 0: do not wait [default: as long as it takes]',
        type: 'string',
        requiresArg: true,
        coerce: durationOf('--timeout', {
          what: 'a duration such as 0, 500ms, 10s or 2m',
          minMs: 0,
          maxMs: NO_TIMEOUT_MS,
        }),
      })
      .positional('name', operand('Name of the lock'))
      .positional('command', operand('The command and its arguments'))
      .option('ttl', {
        describe: 'How long the lock stays taken if dle is killed, 5s to 10m [default: 30s]',
        type: 'string',
        requiresArg: true,
        coerce: durationOf('--ttl', {
          what: 'a duration from 5s to 10m',
          minMs: MIN_SESSION_TTL_MS,
          maxMs: MAX_SESSION_TTL_MS,
        }),
      })
      .example([
        ['$0 lock backup -- ./backup.sh --full', ''],
        ['$0 lock nightly --timeout 0 -- ./report.sh', 'do not wait for another one'],
        ['$0 lock --list', 'show who holds which lock'],
      ])
      .epilogue(
        `The command finds the fencing token of the lock in ${TOKEN_VARIABLE}: it is higher for ` +
          'each holder. "dle put" and "dle del" check it with --while-held. If the lock is lost, ' +
          'the command is ended.\n\n' +
          'The exit code is that of the command, or 128 and the number of the signal that ended it; ' +
          `${EXIT_TAKEN}: the lock was not free in time; ${EXIT_LOST}: the lock was lost; 126 or ` +
          '127: the command cannot be run, or does not exist.',
      ) as unknown as Argv<LockArguments>,
  async handler(options) {
    if (program.length === 0) {
      throw new UsageError('write the command after --', ': dle lock <name> -- <command..>');
    }
    using signals = new Signals();
    // `--timeout` limits only the wait for the lock, so a short one can test whether it is free.
    await withClient({ ...options, timeout: undefined }, async (client) => {
      const holding = await takeLock(client, options, signals.stop);
      process.exitCode =
        holding === undefined ? EXIT_TAKEN : await runWhileHeld(holding, program, signals);
      // Closing the client ends the session and releases the lock.
    });
  },
});

/** Returns `undefined` if the lock was not free in time. */
async function takeLock(
  client: Client,
  { name, ttl, timeout }: LockArguments,
  signal: AbortSignal,
): Promise<Holding | undefined> {
  const session = await client.session(ttl === undefined ? { signal } : { ttlMs: ttl, signal });
  await warnOfNesting(client, name, signal);
  const limit = timeout === undefined ? {} : { timeoutMs: timeout };
  const presence = (await Client.localNodeOf(client)?.presence())?.server as Server | undefined;
  try {
    return { lock: await client.lock(name, { session, signal, ...limit }), session, presence };
  } catch (thrown) {
    if (signal.aborted) throw signal.reason;
    if (timeout === undefined || !isDleError(thrown, 'DLE_TIMEOUT')) throw thrown;
    const message =
      timeout === 0
        ? 'the lock is taken'
        : `the lock was not free within ${describeDuration(timeout)}`;
    complain('dle', `DLE_TIMEOUT: ${message}; the command was not run`);
    return undefined;
  }
}

/** Warns if this command runs under the same lock: it then waits for its own end. */
async function warnOfNesting(client: Client, name: string, signal: AbortSignal): Promise<void> {
  const token = Number(process.env[TOKEN_VARIABLE] ?? Number.NaN);
  if (!Number.isSafeInteger(token)) return;
  const { succeeded } = await client.txn({ if: [{ held: { key: name, token } }] }, { signal });
  if (!succeeded) return;
  complain(
    'dle',
    `this command already runs under the lock "${name}", and now waits for its own end`,
  );
}

/** Runs the command under the lock, and returns the exit code. */
async function runWhileHeld(
  { lock, session, presence }: Holding,
  words: readonly string[],
  signals: Signals,
): Promise<number> {
  const run = randomUUID();
  const guard = new LockGuard(session, run, presence);
  const command = new ChildCommand(words, run, { [TOKEN_VARIABLE]: `${lock.token}` });
  signals.forwardTo(command);
  guard.watch(command);
  const code = await command.exitCode;
  return guard.stop() ? EXIT_LOST : code;
}
