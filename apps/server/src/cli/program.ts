import { join, resolve } from 'node:path';
import { isDeepStrictEqual, styleText } from 'node:util';
import { UsageError } from '@dle/cli-kit';
import { complain, EXIT_FAILED, EXIT_USAGE, failureLine } from '@dle/cli-kit/internal';
import { DleError, isDleError, silentLogger, systemClock } from '@dle/common';
import { BUILD_VERSION } from '@dle/common/internal';
import { preloadLua } from '@dle/redis/internal';
import { type Logger, pino } from 'pino';
import { Credentials } from '../base/security/credentials.js';
import { refuseOpenAccess } from '../base/security/open-access.js';
import { refuseNestedNode } from '../cluster/data/nested-node.js';
import type { DleNode } from '../node/node.js';
import { createNode } from '../node/node.js';
import { resolveOptions } from '../node/options.js';
import { changeId, forgetLost, offeredId } from './auto-id.js';
import {
  type Configuration,
  describeConfiguration,
  optionsIn,
  readConfiguration,
} from './configuration.js';
import { tuneEngine } from './engine.js';
import { serverCommandLine, withFlags, withRecoveryFlags } from './flags.js';
import { LineOutput } from './line-output.js';
import { describeLimits, memoryWarnings } from './memory-limits.js';
import { withOwner } from './owner.js';
import { recoverNode } from './recover-node.js';
import { SETTING_NAMES, SETTINGS } from './settings.js';
import { missingStartFlags } from './start-flags.js';
import type { StopSignals } from './stop-signals.js';
import { formatLog, greeting, isTerminal } from './terminal.js';

const PROGRAM = 'dle-server';

/** Advice that is added to the message of a failure. */
const ADVICE = {
  DLE_LOCKED: 'a second node on this machine needs an --id and a --port of its own',
  DLE_ADDRESS_IN_USE: 'a second node on this machine needs an --id and a --port of its own',
} as const;

const errorOutput = new LineOutput('stderr');

/** Runs the node that the arguments describe, until it stops. */
export async function run(args: readonly string[], signals: StopSignals): Promise<void> {
  let isStarting = false;
  try {
    const recovers = args[0] === 'recover';
    const line = serverCommandLine(PROGRAM, recovers ? args.slice(1) : args);
    const flags = await (recovers ? withRecoveryFlags : withFlags)(line).parseAsync();
    // yargs has already printed the help or the version.
    if (flags.help === true || flags.version === true) return;
    const read = (): Promise<Configuration> => readConfiguration(flags, process.env);
    if (recovers) await recoverNode(await read(), flags.confirm === true);
    else if (flags.check === true) await check(await read());
    else {
      const configuration = await read();
      isStarting = true;
      await runNode(configuration, read, signals);
    }
  } catch (thrown) {
    const isUsage = isMistake(thrown);
    const name = styleText('red', `${PROGRAM}:`, { stream: process.stderr });
    const shown = isUsage ? new UsageError((thrown as Error).message, adviceOf(thrown)) : thrown;
    errorOutput.write(`${name} ${failureLine(PROGRAM, shown, ADVICE)}\n`);
    // A service manager starts the node again, unless the code is EXIT_USAGE.
    const canPass = isStarting && isDleError(thrown) && thrown.retryable;
    process.exit(isUsage && !canPass ? EXIT_USAGE : EXIT_FAILED);
  }
}

/** Checks the settings and the files that they name, in the same way as the start of a node. */
async function check(configuration: Configuration): Promise<void> {
  const warnings = [...configuration.warnings];
  const logger = { ...silentLogger, warn: (_: object, text: string) => void warnings.push(text) };
  const components = { clock: systemClock, logger };
  const options = resolveOptions(optionsIn(configuration));
  try {
    (await Credentials.load(components, options, () => {})).close();
    const directory = resolve(options.dataDir, `node-${options.id}`);
    await refuseNestedNode(logger, directory);
    refuseOpenAccess(options);
  } catch (thrown) {
    throw withNames(thrown, configuration);
  }
  process.stdout.write(`${describeConfiguration(configuration)}\n${describeLimits(options)}\n`);
  for (const warning of [...warnings, ...memoryWarnings()]) complain(PROGRAM, warning);
}

async function runNode(
  configuration: Configuration,
  readAgain: () => Promise<Configuration>,
  signals: StopSignals,
): Promise<void> {
  const { settings, warnings } = configuration;
  let node = settings.id;
  const logOutput = new LineOutput('stdout', ({ lines, reason }) => {
    logger.error({ lines }, `${lines} lines of the log before this one were lost: ${reason}`);
  });
  const logger = pino(
    { level: settings.logLevel, base: null, mixin: () => ({ node }) },
    isTerminal('stdout') ? formatLog(logOutput) : logOutput,
  );
  const options = resolveOptions(optionsIn(configuration));
  const directory = join(options.dataDir, `node-${settings.id}`);
  logger.info(
    { version: BUILD_VERSION },
    `the data is in ${directory}; ${describeLimits(options)}`,
  );
  for (const warning of [...warnings, ...memoryWarnings()]) logger.warn({}, warning);
  const missing = missingStartFlags().join(' ');
  if (missing !== '') {
    const advice = `to save memory, add "${missing}" to NODE_OPTIONS`;
    logger.info({}, `the restart with flags of V8 was skipped: ${advice}`);
  }

  // Opening the store may take long. Ending the process meanwhile is as safe as a crash.
  signals.onStop((signal) => {
    logger.info({ signal }, 'stopped during the start');
    process.exit();
  });
  // Keeps the process alive until the node listens.
  const starting = setInterval(() => {}, 60_000);

  tuneEngine();
  await preloadLua();
  const started = (running: DleNode, id: number): void => {
    node = id;
    clearInterval(starting);
    const present = { ...settings, id };
    if (isTerminal('stderr')) errorOutput.write(`${greeting(running.address, present)}\n`);
    // Process managers such as pm2 wait for this message.
    process.send?.('ready');
    signals.onStop((signal) => {
      logger.info({ signal }, 'stopping');
      void running.close();
    });
    signals.onReload(() => void reload(running, present, readAgain, logger));
  };
  try {
    await runUntilClosed(configuration, logger, started);
    logger.info({}, 'stopped');
  } catch (caught) {
    const thrown = withOwner(withNames(caught, configuration));
    const { code, message, cause } = thrown;
    const reason = Error.isError(cause) ? cause.message : undefined;
    // If both outputs are terminals, the error would be shown twice.
    const isSeenTwice = isTerminal('stdout') && isTerminal('stderr');
    if (!isSeenTwice) logger.error({ code, cause: reason }, message);
    throw thrown;
  }
}

/**
 * Runs the node until it is closed. With `--id auto`, the node takes another id if the cluster
 * refuses the first one.
 */
async function runUntilClosed(
  configuration: Configuration,
  logger: Logger,
  started: (node: DleNode, id: number) => void,
): Promise<void> {
  const { chosen } = configuration;
  const { dataDir, replaceLost } = configuration.settings;
  let options = optionsIn(configuration);
  let lost = chosen?.lost;
  for (;;) {
    const node = await createNode(options, { logger });
    started(node, options.id!);
    if (lost !== undefined && replaceLost) void replaceLostMember(node, dataDir, options.id!, lost);
    try {
      await node.closed;
      return;
    } catch (thrown) {
      const other = chosen?.isNew ? offeredId(DleError.from(thrown)) : undefined;
      if (other === undefined) throw thrown;
      await node.close();
      const next = { id: other.id, lost: other.lost ?? lost };
      changeId(dataDir, options.id!, next);
      logger.warn(
        { id: other.id },
        `this node continues as node ${other.id}, because its first id is taken`,
      );
      // If the other nodes only use the same id, there may be no cluster to join yet.
      const join = options.join === true || !isDleError(thrown, 'DLE_DUPLICATE_ID');
      options = { ...options, id: other.id, join };
      lost = next.lost;
    }
  }
}

/** Replaces a lost member. If the process ends before that is done, the next start continues it. */
async function replaceLostMember(
  node: DleNode,
  dataDir: string,
  id: number,
  lost: number,
): Promise<void> {
  try {
    await node.replaceLostMember(lost);
    forgetLost(dataDir, id, lost);
  } catch {
    // The node is stopping.
  }
}

/** Applies the settings that can change while the node runs, and logs which ones need a restart. */
async function reload(
  node: DleNode,
  old: Configuration['settings'],
  read: () => Promise<Configuration>,
  logger: Logger,
): Promise<void> {
  try {
    const configuration = await read();
    const { settings } = configuration;
    const changed = SETTING_NAMES.filter((name) => !isDeepStrictEqual(settings[name], old[name]));
    const later = changed.filter((name) => SETTINGS[name].isReloaded !== true);
    logger.level = settings.logLevel;
    // `resolveOptions` restores the default of a setting that was removed.
    await node.reload(resolveOptions(optionsIn(configuration)));
    const rest = later.length === 0 ? '' : `; a restart is needed for ${later.join(', ')}`;
    logger.info({}, `the settings have been reloaded${rest}`);
  } catch (thrown) {
    const { message } = DleError.from(thrown);
    const what = `${message}${adviceOf(thrown) ?? ''}`;
    logger.error({}, `the settings could not be reloaded, and nothing has changed: ${what}`);
  }
}

/** Replaces names of options in a message by the flags, variables or fields of the user. */
function withNames(thrown: unknown, { nameOf }: Configuration): DleError {
  const error = DleError.from(thrown);
  if (!isMistake(error)) return error;
  // Names within paths and values are not replaced.
  const message = error.message.replaceAll(
    /(?<![\w./'"-])(?:[a-z]+[A-Z]\w*|tls|insecure)(?![\w./'"-])/g,
    (word) => (Object.hasOwn(SETTINGS, word) ? nameOf(word) : word),
  );
  const { code, cause, retryable } = error;
  return new DleError(code, message, { cause, retryable });
}

function isMistake(thrown: unknown): boolean {
  return thrown instanceof UsageError || isDleError(thrown, 'DLE_INVALID_ARGUMENT');
}

function adviceOf(thrown: unknown): string | undefined {
  return thrown instanceof UsageError ? thrown.advice : undefined;
}
