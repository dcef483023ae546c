import { UsageError } from '@dle/cli-kit';
import { complain, EXIT_FAILED } from '@dle/cli-kit/internal';
import { variableIn } from '@dle/common/internal';
import { isAddress } from '@dle/net/internal';
import type { Argv, CommandModule } from 'yargs';
import { describeDuration, NO_TIMEOUT_MS } from '../base/duration.js';
import { Client } from '../client.js';
import { DEFAULT_ENDPOINTS } from '../survey/default-endpoints.js';
import { type Survey, surveyCluster, whyNoLeader } from '../survey/survey.js';
import { reportSilence } from './connection-notice.js';
import { CREDENTIALS, type CredentialArguments, credentialsOf } from './credentials.js';
import { durationOf } from './duration.js';

/** Default of `--timeout`, in milliseconds. */
const DEFAULT_TIMEOUT_MS = 10_000;

/**
 * The default time for the nodes to report their status. A running node answers within
 * milliseconds.
 */
export const SURVEY_TIMEOUT_MS = 2_000;

const ENDPOINTS = {
  describe: 'Nodes of the cluster, separated by commas; DLE_ENDPOINTS sets the default',
  type: 'string',
  requiresArg: true,
  default: variableIn(process.env, 'DLE_ENDPOINTS') ?? DEFAULT_ENDPOINTS,
  coerce: parseEndpoints,
} as const;

const TIMEOUT = {
  describe: 'How long to retry, such as 500ms, 10s or 2m [default: 10s]',
  type: 'string',
  requiresArg: true,
  coerce: durationOf('--timeout', {
    what: 'a duration such as 500ms, 10s or 2m',
    maxMs: NO_TIMEOUT_MS,
  }),
} as const;

export interface ClusterArguments extends CredentialArguments {
  readonly endpoints: readonly string[];
  /** In milliseconds. */
  readonly timeout: number | undefined;
}

/** A command that another package adds to `dle`. */
export type FurtherCommand = CommandModule<ClusterArguments, ClusterArguments>;

function parseEndpoints(text: string): readonly string[] {
  return text.split(',').map((endpoint) => {
    if (isAddress(endpoint.trim())) return endpoint.trim();
    throw new UsageError(`--endpoints takes addresses such as 127.0.0.1:9001, not "${endpoint}"`);
  });
}

export function withClusterOptions(yargs: Argv): Argv<ClusterArguments> {
  const described = yargs.options({ endpoints: ENDPOINTS, timeout: TIMEOUT, ...CREDENTIALS });
  return described as unknown as Argv<ClusterArguments>;
}

/** Hides the options for the connection, for a command that connects to no cluster. */
export function withoutClusterOptions<T>(yargs: Argv<T>): Argv<T> {
  for (const name of ['endpoints', 'timeout', ...Object.keys(CREDENTIALS)]) yargs.hide(name);
  return yargs;
}

/** Calls `use` with a client of the cluster that `options` name, and closes the client. */
export async function withClient<Result>(
  options: ClusterArguments,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  const { endpoints, timeout = DEFAULT_TIMEOUT_MS } = options;
  const credentials = credentialsOf(options);
  await using client = new Client({ endpoints, requestTimeoutMs: timeout, ...credentials });
  const howLong = timeout === NO_TIMEOUT_MS ? 'until Ctrl-C' : `for ${describeDuration(timeout)}`;
  const stopNotice = reportSilence(client, endpoints, timeout, howLong);
  try {
    return await use(client);
  } finally {
    stopNotice();
  }
}

/** Asks all nodes for their status. Each has `--timeout` to answer. */
export function surveyFor(options: ClusterArguments): Promise<Survey> {
  const { endpoints, timeout = SURVEY_TIMEOUT_MS } = options;
  return withClient({ ...options, timeout }, (client) => surveyCluster(client, endpoints, timeout));
}

export function failWithoutLeader(survey: Survey): void {
  complain('dle', `DLE_UNAVAILABLE: ${whyNoLeader(survey)}`);
  process.exitCode = EXIT_FAILED;
}
